/**
 * Bundles the compiler's output in `dist`, some 650 files, into the single file that `jwp` runs, and creates its V8
 * code cache (docs/internals/decisions/0028). Part of `npm run build`.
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

/** Packages that are not bundled, because they contain native binaries or are needed late or never. */
const externalPackages = [
  '@peculiar/x509',
  'reflect-metadata',
  'msgpackr-extract',
  'prom-client',
  'fs-native-extensions',
  'typescript',
]

/** Keeps the signal handlers in a separate file, so that they are installed before the bundle is read. */
const earlySignals = {
  name: 'early-signals',
  setup({ onResolve }) {
    onResolve({ filter: /\/early-signals\.js$/ }, () => ({ path: './early-signals.cjs', external: true }))
  },
}

/** Resolves lmdb from `@jwp/server`, the only package that can find it in a global installation. */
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

/** Modules that are imported at every start but rarely used. List only modules that export a plain object. */
const seldomUsed =
  /^(node:(child_process|dns|dns\/promises|readline|tls|v8|zlib)|cli-spinners|ejs|fast-zlib|lilconfig|minimatch|tinyglobby|ws)$/

/**
 * Defers evaluating rarely used modules until an export is read. They are bundled or built in, so no file is opened.
 */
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
      // Export an object that inherits from the lazy-loading Proxy. On import, esbuild copies a module's own properties
      // but keeps its prototype, so reads still reach the Proxy.
      contents: `let loaded
        const get = (_, name) => (name === '__esModule' ? undefined : (loaded ??= require('${path}'))[name])
        module.exports = Object.create(new Proxy({}, { get }))`,
    }))
  },
}

/** Stub modules that forward to the bundle, because oclif loads these by file name. */
const stubModules = {
  'command-table.cjs': "module.exports = require('./jwp.cjs').commandTable()\n",
  'service-table.cjs': "module.exports = require('./jwp.cjs').serviceTable()\n",
  'help/jwp-help.cjs': "module.exports = require('../jwp.cjs').help()\n",
}

const installed = '../../node_modules/.package-lock.json'

/** The file whose modification time tracks an input: its project's tsbuildinfo, or else the input itself. */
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

/** Modification times for the staleness check. A file modified during bundling gets 0, which never matches. */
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
  // Build in a temporary folder, so that a concurrent `jwp` never sees a partial bundle.
  const unfinished = `${here}bundle-${process.pid}/`
  const shared = {
    absWorkingDir: here,
    bundle: true,
    // ES modules take twice as long to load, and `vm.Script` cannot save their code cache.
    format: 'cjs',
    platform: 'node',
    target: 'node26',
    // Code from V8's cache cannot call `import()` ("a dynamic import callback was not specified").
    supported: { 'dynamic-import': false },
    logLevel: 'warning',
  }
  await build({
    ...shared,
    entryPoints: ['dist/shared/run/early-signals.js'],
    outfile: `${unfinished}early-signals.cjs`,
  })
  const { metafile } = await build({
    ...shared,
    metafile: true,
    entryPoints: ['bundle-entry.cjs'],
    outfile: `${unfinished}jwp.cjs`,
    // Identifiers are not minified, to keep stack traces readable.
    minifyWhitespace: true,
    minifySyntax: true,
    external: externalPackages,
    // net-ipc would otherwise bring in a second copy of msgpackr.
    alias: { msgpackr: fileURLToPath(import.meta.resolve('msgpackr')) },
    define: {
      'import.meta.url': 'bundleUrl',
      'import.meta.resolve': 'resolveFromBundle',
      // Otherwise winston loads a colour library for its own diagnostics.
      'process.env.NODE_ENV': '"production"',
      // Locating msgpackr's binary loads ten files. It only speeds up long lists of strings, which JWP sends as bytes.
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
  for (const [file, text] of Object.entries(stubModules)) writeFileSync(unfinished + file, text)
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
