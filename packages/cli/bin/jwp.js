#!/usr/bin/env node
// CommonJS: to ask for Node's loader of ES modules costs a sixth of what a bare Node takes to start.
'use strict'

const { isBundleNew, loadBundle, watchSignalsEarly } = require('./bundle.js')

const argv = process.argv.slice(2)
if (isBundleNew()) {
  watchSignalsEarly(argv[0])
  loadBundle(argv[0]).exports.start(argv)
} else void import('../dist/start.js').then(({ start }) => start(argv))
