/**
 * Loads the bundle: the whole program in one file, plus its V8 code cache (see `../make-bundle.js`).
 *
 * In a checkout, recompiling or installing packages makes the bundle stale. `jwp` then runs the modules in `dist` until
 * `npm run build` rebuilds it.
 */
'use strict'

const { readFileSync, statSync } = require('node:fs')
const Module = require('node:module')
const path = require('node:path')
const vm = require('node:vm')

const bundle = path.join(__dirname, '../bundle/jwp.cjs')

/**
 * Path of a command's V8 code cache. Servers and clocks have a smaller one, without other commands or help, which loads
 * faster.
 */
exports.compiledFor = (command) =>
  path.join(
    __dirname,
    `../bundle/${command === 'server' || command === 'clock' ? 'service' : 'jwp'}.compiled`,
  )

/** Records the modification times of the bundle's inputs (see `../make-bundle.js`). */
const madeFrom = path.join(__dirname, '../bundle/made-from.json')

/**
 * Whether the bundle is up to date. Modification times must match exactly, because copying a checkout resets them in
 * any order. Missing inputs are ignored: an installed package has none, and its bundle is always current.
 */
exports.isBundleNew = () => {
  const text = read(madeFrom)
  if (text === undefined) return false
  return Object.entries(JSON.parse(text)).every(([file, writtenMs]) => {
    const found = statSync(path.join(__dirname, file), { throwIfNoEntry: false })
    return found === undefined || found.mtimeMs === writtenMs
  })
}

/** Installs signal handlers. Call this before loading anything slow. */
exports.watchSignalsEarly = (command) => {
  require('../bundle/early-signals.cjs').watchSignalsEarly(command)
}

/** Loads the bundle as `require` would, but uses the code cache if it matches this Node version. */
exports.loadBundle = (command) => {
  const script = new vm.Script(readFileSync(bundle, 'latin1'), {
    filename: bundle,
    cachedData: read(exports.compiledFor(command)),
  })
  const module = new Module(bundle)
  module.filename = bundle
  // The stub modules next to the bundle `require` it, and must get this instance.
  require.cache[bundle] = module
  const run = script.runInThisContext()
  run.call(module.exports, module.exports, Module.createRequire(bundle), module, bundle, path.dirname(bundle))
  module.loaded = true
  return { script, exports: module.exports }
}

/** Returns the file's contents, or undefined if it cannot be read. */
function read(file) {
  try {
    return readFileSync(file)
  } catch {
    return undefined
  }
}
