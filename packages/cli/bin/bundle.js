/**
 * The bundle: the whole program in one file, with what V8 made of it when `npm run build` made it (`../make-bundle.js`).
 *
 * In a checkout the compiler may have written since, or other packages may have been installed. Then `dist` runs, module by
 * module, until `npm run build` has made the bundle anew.
 */
'use strict'

const { readFileSync, statSync } = require('node:fs')
const Module = require('node:module')
const path = require('node:path')
const vm = require('node:vm')

const bundle = path.join(__dirname, '../bundle/jwp.cjs')

/** To read what was compiled takes time, too: servers and clocks have a file without the other commands and the help. */
exports.compiledFor = (command) =>
  path.join(
    __dirname,
    `../bundle/${command === 'server' || command === 'clock' ? 'service' : 'jwp'}.compiled`,
  )

/** When the files that tell of a change were written (`../make-bundle.js`). */
const madeFrom = path.join(__dirname, '../bundle/made-from.json')

/**
 * Whether it was made from what is here. To be younger is not enough: a copied checkout has the times of its copying. An
 * installed package has none of the files, and a bundle of the same version.
 */
exports.isBundleNew = () => {
  const text = read(madeFrom)
  if (text === undefined) return false
  return Object.entries(JSON.parse(text)).every(([file, writtenMs]) => {
    const found = statSync(path.join(__dirname, file), { throwIfNoEntry: false })
    return found === undefined || found.mtimeMs === writtenMs
  })
}

/** Before anything that takes time to load. */
exports.watchSignalsEarly = (command) => {
  require('../bundle/early-signals.cjs').watchSignalsEarly(command)
}

/** As `require` would load it, but compiled already, if this is the Node that compiled it. */
exports.loadBundle = (command) => {
  const script = new vm.Script(readFileSync(bundle, 'latin1'), {
    filename: bundle,
    cachedData: read(exports.compiledFor(command)),
  })
  const module = new Module(bundle)
  module.filename = bundle
  // Files beside it ask for it by its name.
  require.cache[bundle] = module
  const run = script.runInThisContext()
  run.call(module.exports, module.exports, Module.createRequire(bundle), module, bundle, path.dirname(bundle))
  module.loaded = true
  return { script, exports: module.exports }
}

/** `undefined`: there is no such file. */
function read(file) {
  try {
    return readFileSync(file)
  } catch {
    return undefined
  }
}
