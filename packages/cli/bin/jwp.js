#!/usr/bin/env node
// This file is CommonJS, because initialising the ES module loader adds a sixth to Node's start-up time.
'use strict'

const { isBundleNew, loadBundle, watchSignalsEarly } = require('./bundle.js')

const argv = process.argv.slice(2)
if (isBundleNew()) {
  watchSignalsEarly(argv[0])
  loadBundle(argv[0]).exports.start(argv)
} else void import('../dist/start.js').then(({ start }) => start(argv))
