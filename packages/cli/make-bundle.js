/**
 * Makes the bundle that `jwp` runs from, out of what the compiler has written to `dist`: one file instead of some 650, and
 * what V8 made of it (docs/internals/decisions/0028). Part of `npm run build`.
 */
import { build } from 'esbuild'
import { execFileSync } from 'node:child_process'
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { dirname, relative, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { isBundleNew } from './bin/bundle.js'

const here = fileURLToPath(new URL('.', import.meta.url))

/** Loaded from their packages, by those who need them: they bring binaries, or are needed late or never. */
const leftOutside = ['msgpackr-extract', 'prom-client', 'fs-native-extensions', 'typescript']

/** In a file of its own: signals are looked after before the rest is read. */
const earlySignals = {
  name: 'early-signals',
  setup({ onResolve }) {
    onResolve({ filter: /\/early-signals\.js$/ }, () => ({ path: './early-signals.cjs', external: true }))
  },
}

/** It is installed for the server, and in a global installation nobody else finds it. */
const lmdbOfServer = {
  name: 'lmdb-of-server',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^lmdb$/ }, () => ({ path: '/node_modules/lmdb', namespace: 'of-server' }))
    onLoad({ filter: /lmdb/, namespace: 'of-server' }, () => ({
      contents:
        "module.exports = require('node:module').createRequire(resolveFromBundle('@jwp/server'))('lmdb')",
    }))
  },
}

/** Imported on the way to each start, and used by few. Only modules that are plain collections of names may stand here. */
const seldomUsed =
  /^(node:(child_process|dns|dns\/promises|readline|tls|v8|zlib)|cli-spinners|ejs|fast-zlib|lilconfig|minimatch|tinyglobby|ws)$/

/** They are in the bundle or in Node, and run when one of their names is first read: no file is opened for that. */
const atFirstUse = {
  name: 'at-first-use',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: seldomUsed }, ({ path, namespace, resolveDir }) =>
      namespace === 'at-first-use'
        ? undefined
        : { path: `/node_modules/${path}`, namespace: 'at-first-use', pluginData: { path, resolveDir } },
    )
    onLoad({ filter: /./, namespace: 'at-first-use' }, ({ pluginData: { path, resolveDir } }) => ({
      resolveDir,
      // As a prototype, since esbuild copies the own names of a module for whoever imports it.
      contents: `let loaded
        const get = (_, name) => (name === '__esModule' ? undefined : (loaded ??= require('${path}'))[name])
        module.exports = Object.create(new Proxy({}, { get }))`,
    }))
  },
}

/** oclif asks for these by the names of files. */
const doors = {
  'command-table.cjs': "module.exports = require('./jwp.cjs').commandTable()\n",
  'service-table.cjs': "module.exports = require('./jwp.cjs').serviceTable()\n",
  'help/jwp-help.cjs': "module.exports = require('../jwp.cjs').help()\n",
}

const installed = '../../node_modules/.package-lock.json'

/** What the compiler writes whenever it writes anything, or the file itself. */
function stampOf(input) {
  for (
    let folder = dirname(resolve(here, input));
    folder.startsWith(resolve(here, '..'));
    folder = dirname(folder)
  ) {
    const stamp = `${folder}/tsconfig.tsbuildinfo`
    if (existsSync(stamp)) return stamp
  }
  return resolve(here, input)
}

/** For `isBundleNew`. What was written while it was read does not tell what was read: no time fits it. */
function timesOf(inputs, readMs) {
  const own = inputs.filter((input) => !/(^|\/)node_modules\//.test(input))
  const stamps = new Set([...own, 'make-bundle.js', 'compile-bundle.js'].map(stampOf)).add(
    resolve(here, installed),
  )
  const writtenMs = (stamp) => statSync(stamp).mtimeMs
  return Object.fromEntries(
    [...stamps].map((stamp) => [
      relative(`${here}bin`, stamp),
      writtenMs(stamp) < readMs ? writtenMs(stamp) : 0,
    ]),
  )
}

/** The bundle is read as Latin-1. esbuild escapes other characters in strings, but not in regular expressions. */
const asAscii = (code) =>
  code.replace(/[\u0080-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)

if (!isBundleNew()) {
  const readMs = Date.now()
  // Whoever starts meanwhile finds a whole bundle, or none.
  const unfinished = `${here}bundle-${process.pid}/`
  const shared = {
    absWorkingDir: here,
    bundle: true,
    // Not as ES modules: those cost twice as much to load, and what V8 made of them cannot be kept in Node 20.
    format: 'cjs',
    platform: 'node',
    target: 'node20.19',
    // What V8 has kept compiled cannot say `import()` ("a dynamic import callback was not specified").
    supported: { 'dynamic-import': false },
    logLevel: 'warning',
  }
  await build({
    ...shared,
    entryPoints: ['dist/run/early-signals.js'],
    outfile: `${unfinished}early-signals.cjs`,
  })
  const { metafile } = await build({
    ...shared,
    metafile: true,
    entryPoints: ['bundle-entry.cjs'],
    outfile: `${unfinished}jwp.cjs`,
    // Names stay as they are: stacks are read by people.
    minifyWhitespace: true,
    minifySyntax: true,
    external: leftOutside,
    // net-ipc asks for another copy of it than we do.
    alias: { msgpackr: fileURLToPath(import.meta.resolve('msgpackr')) },
    define: {
      'import.meta.url': 'bundleUrl',
      'import.meta.resolve': 'resolveFromBundle',
      // Or winston loads a library of colours for messages about itself.
      'process.env.NODE_ENV': '"production"',
      // To find its binary takes ten files. It speeds up long lists of strings, and ours travel as bytes.
      'process.env.MSGPACKR_NATIVE_ACCELERATION_DISABLED': '"true"',
    },
    banner: {
      js: `(function (exports, require, module, __filename, __dirname) { "use strict";
const bundleUrl = require('node:url').pathToFileURL(__filename).href;
const resolveFromBundle = (name) => require('node:url').pathToFileURL(require.resolve(name)).href;`,
    },
    footer: { js: '})' },
    plugins: [earlySignals, lmdbOfServer, atFirstUse],
  })
  writeFileSync(`${unfinished}jwp.cjs`, asAscii(readFileSync(`${unfinished}jwp.cjs`, 'utf8')))
  mkdirSync(`${unfinished}help`)
  for (const [file, text] of Object.entries(doors)) writeFileSync(unfinished + file, text)
  writeFileSync(`${unfinished}made-from.json`, JSON.stringify(timesOf(Object.keys(metafile.inputs), readMs)))
  rmSync(`${here}bundle`, { recursive: true, force: true })
  renameSync(unfinished, `${here}bundle`)
}

// V8 rejects code that another version has compiled.
const compiledFor = `${here}bundle/v8-${process.versions.v8}`
if (!existsSync(compiledFor)) {
  for (const file of readdirSync(`${here}bundle`))
    if (/^v8-|\.compiled$/.test(file)) rmSync(`${here}bundle/${file}`)
  for (const argv of [['--help'], ['server', '-lp', '3781', '-ms', 'secret']])
    execFileSync(process.execPath, [`${here}compile-bundle.js`, ...argv], { stdio: 'inherit' })
  writeFileSync(compiledFor, '')
}
