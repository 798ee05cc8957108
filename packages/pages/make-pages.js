/** Bundles the compiler's output in `dist` into the static site `dist/site`. Part of `npm run build`. */
import { build, transform } from 'esbuild'
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import * as coreOptions from '../server/dist/core/options.js'

const here = fileURLToPath(new URL('.', import.meta.url))
const site = `${here}dist/site`
/** A stamp file, written after a successful build. */
const made = `${here}dist/made.txt`
/** Each page's size budget in gzipped bytes, so that it loads quickly even on a phone. */
const pages = [
  { name: 'playground', html: 'index.html', folder: 'play/', mostBytes: 350_000 },
  { name: 'live page', html: 'tree.html', folder: 'tree/', mostBytes: 30_000 },
]

/** The on-demand bundles are fetched only to replay a `jwp sim` run, and contain complete servers. */
const { bundles, bundlesOnDemand } = JSON.parse(readFileSync(`${here}package.json`, 'utf8'))

/** esbuild matches filters against native paths, which have backslashes on Windows. */
const pathFilter = (pattern) => new RegExp(pattern.replaceAll('/', '[/\\\\]'))

/** Processes of a simulation that the playground never starts, and code that only they would reach. */
const leftOut = pathFilter(
  `(?:record-codec|monitoring/trace|mqtt-sessions/rows|groups/rows|group-shapes|outdated-retained|socket-buffers)\\.js$|simulator/dist/world/(${[
    'faults/strike-fault',
    'processes/mqtt/(greedy-client|mqtt-client|wire)',
    'processes/(groups/worker|token-issuer)',
    'trace/describe-packet',
    'processes/(foreign-server|handling|history-reader|provisioner|registration|user|wire-copy)',
    'processes/(counter|event-source|independent|member|plain|room|visit|visitor)-client',
  ].join('|')})\\.js$`,
)

/**
 * Classes that the playground's bundle replaces with stubs. They do nothing without MQTT clients, topics, accounts and
 * operators.
 */
const idle = {
  'client/dist/core/groups/consuming': 'Consuming',
  'client/dist/core/history/history-pages': 'HistoryPages',
  'server/dist/core/protocols/mqtt/mqtt': 'Mqtt',
  'server/dist/core/broker/operators/account-changes': 'AccountChanges',
  'server/dist/core/broker/operators/removals': 'Removals',
  'server/dist/core/broker/operators/users': 'Users',
  'server/dist/core/broker/logins/login-renewal': 'LoginRenewal',
  'server/dist/core/broker/logins/external-accounts': 'ExternalAccounts',
  'server/dist/core/broker/logins/secret-change': 'SecretChange',
  'server/dist/core/broker/logins/session-admission': 'SessionAdmission',
  'server/dist/core/broker/acl/access-changes': 'AccessChanges',
  'server/dist/core/broker/delivery/replays': 'Replays',
  'server/dist/core/broker/groups/groups': 'Groups',
  'server/dist/core/broker/groups/dispatcher': 'Dispatcher',
  'server/dist/core/broker/groups/finished-jobs': 'FinishedJobs',
  'server/dist/core/broker/groups/members': 'Members',
  'server/dist/core/broker/groups/consumers': 'Consumers',
  'server/dist/core/broker/groups/group-changes': 'GroupChanges',
  'server/dist/core/broker/groups/group-reports': 'GroupReports',
  'server/dist/core/broker/placement/provisioning': 'Provisioning',
  'server/dist/core/broker/screening/merge-screen': 'MergeScreen',
  'server/dist/core/broker/delivery/pages': 'Pages',
  'server/dist/core/broker/mqtt-sessions/session-deadlines': 'SessionDeadlines',
  'server/dist/core/broker/mqtt-sessions/persistent-sessions': 'PersistentSessions',
  'server/dist/core/broker/retention/retention-changes': 'RetentionChanges',
  'server/dist/core/broker/retention/conditions': 'Conditions',
  'server/dist/core/broker/retention/retained-expiry': 'RetainedExpiry',
  'server/dist/core/broker/delivery/subscribing': 'Subscribing',
  'server/dist/core/broker/logins/login-flood': 'LoginFlood',
  'server/dist/core/broker/logins/registration': 'Registration',
  'server/dist/core/broker/monitoring/tracing': 'Tracing',
  'server/dist/core/broker/placement/draining': 'Draining',
  'server/dist/core/broker/placement/drain-targets': 'DrainTargets',
  'server/dist/core/broker/placement/shutdown': 'Shutdown',
  'server/dist/core/broker/placement/start-permits': 'StartPermits',
  'server/dist/core/replication/election/peers': 'Peers',
  'simulator/dist/world/checks/history-pages': 'HistoryPages',
  'simulator/dist/world/checks/mqtt-delivery': 'MqttDelivery',
  'simulator/dist/world/checks/mqtt-wills': 'MqttWills',
  'simulator/dist/world/checks/mqtt-merges': 'MqttMerges',
  'server/dist/core/broker/history/dropped-backlogs': 'DroppedBacklogs',
  'server/dist/core/broker/mqtt-sessions/isolation': 'Isolation',
  'server/dist/core/broker/mqtt-sessions/earlier-wills': 'EarlierWills',
  'server/dist/core/broker/mqtt-sessions/late-messages': 'LateMessages',
}
const usageFile = '../server/dist/core/broker/quotas/usage.js'
const voidsFile = '../server/dist/core/broker/common/voids.js'
const idleMembers = `count = 0; readyAtMs = 0; judged = {}; sessions = new Map(); voids = new Voids()
  usage = Object.fromEntries(['count', 'stored', 'live', 'ids', 'memory'].map((name) => [name, new Usage()]))
  owns() { return false } has() { return false } decide() { return false } isOwnerServer() { return false }
  ownerServers() { return [] } pending() { return [] } snapshotAt() { return {} } changesFor() { return {} }
  entries() { return [] } ask() { return 'all servers are full, try again later' }`

/**
 * Generates the stub for idle components. Methods default to no-ops, and their names come from the real classes so that
 * none is missing.
 */
async function idleClass() {
  const names = new Set()
  for (const [file, name] of Object.entries(idle)) {
    let { prototype } = (await import(`../${file}.js`))[name]
    for (; prototype !== Object.prototype; prototype = Object.getPrototypeOf(prototype))
      for (const [member, { value }] of Object.entries(Object.getOwnPropertyDescriptors(prototype)))
        if (typeof value === 'function' && member !== 'constructor') names.add(member)
  }
  return `import { Usage } from ${JSON.stringify(usageFile)}
    import { Voids } from ${JSON.stringify(voidsFile)}
    export class Idle extends class { ${[...names].map((name) => `${name}() {}`).join(' ')} } { ${idleMembers} }`
}

const stubUnusedCode = {
  name: 'without-what-is-never-started',
  setup({ onLoad, onResolve }) {
    onResolve({ filter: /^idle$/ }, ({ path }) => ({ path, namespace: path }))
    onLoad({ filter: /^idle$/ }, async () => ({ contents: await idleClass(), resolveDir: here }))
    for (const [file, name] of Object.entries(idle))
      onLoad({ filter: pathFilter(`${file}\\.js$`) }, () => ({
        contents: `export { Idle as ${name} } from 'idle'`,
      }))
    onLoad({ filter: leftOut }, ({ path }) => {
      const names = [...readFileSync(path, 'utf8').matchAll(/^export (?:class|const|function\*?) (\w+)/gm)]
      return { contents: names.map(([, name]) => `export class ${name} {}`).join('\n') }
    })
  },
}

/** Inlines the server's default options at build time, to keep their help texts out of the bundle. */
const optionsAsNumbers = {
  name: 'options-as-numbers',
  setup({ onLoad }) {
    onLoad({ filter: pathFilter('server/dist/core/options\\.js$') }, () => ({
      contents: Object.entries(coreOptions)
        .map(([name, value]) => `export const ${name} = ${sourceOf(value)}`)
        .join('\n'),
    }))
  },
}

function sourceOf(value) {
  if (typeof value === 'string') return JSON.stringify(value)
  if (typeof value !== 'object') return String(value)
  return `{${Object.entries(value).map(([name, part]) => `${name}: ${sourceOf(part)}`)}}`
}

/** Marks JWP's modules as free of side effects, so that unused ones are dropped. */
const onlyDefinitions = {
  name: 'only-definitions',
  setup({ onResolve }) {
    onResolve({ filter: /^(@jwp\/|\.)/ }, ({ path, kind, resolveDir }) => {
      if (kind === 'entry-point') return undefined
      // Asking esbuild to resolve each import would make the build several times slower.
      const file = path.startsWith('.') ? resolve(resolveDir, path) : fileURLToPath(import.meta.resolve(path))
      return { path: file, sideEffects: false }
    })
  },
}

/** Disables one protocol rule by patching the code, as the simulator's mutants do. */
const without = ({ file, from, to }) => ({
  name: 'without-a-rule',
  setup({ onLoad }) {
    onLoad({ filter: pathFilter(`packages/${file.replaceAll('.', '\\.')}$`) }, ({ path }) => {
      const code = readFileSync(path, 'utf8')
      if (code.split(from).length !== 2) throw new Error(`"${from}" is not in ${file}, or more than once`)
      return { contents: code.replace(from, () => to) }
    })
  },
})

/** The plugins that shrink the playground's servers. */
const small = [onlyDefinitions, stubUnusedCode, optionsAsNumbers]

async function bundle(from, to, plugins = to.endsWith('.css') ? [] : small) {
  const { outputFiles } = await build({
    absWorkingDir: here,
    entryPoints: [from],
    write: false,
    bundle: true,
    minify: true,
    platform: 'browser',
    format: 'iife',
    target: 'es2023',
    legalComments: 'none',
    logLevel: 'warning',
    plugins,
  })
  return { to, code: outputFiles[0].text }
}

/** Whether the site is newer than all its inputs. Compiler output is dated by its tsbuildinfo files. */
function isNew() {
  if (!existsSync(made)) return false
  const stamps = [
    'protocol/dist',
    'server/dist/core',
    'clock-server/dist/core',
    'client/dist/core',
    'pages/dist',
  ]
    .concat('simulator/dist/world')
    .map((folder) => `../${folder}/tsconfig.tsbuildinfo`)
  const own = ['static', 'src'].flatMap((folder) =>
    readdirSync(here + folder, { recursive: true }).map((file) => `${folder}/${file}`),
  )
  const files = [
    ...stamps,
    ...own,
    'make-pages.js',
    'missing-rules.json',
    'package.json',
    '../../node_modules/.package-lock.json',
  ]
  return files.every((file) => statSync(here + file).mtimeMs < statSync(made).mtimeMs)
}

/** The declarations of JavaScript's and the browser's built-in objects, without their comments. */
function builtInDeclarations() {
  const folder = new URL('.', import.meta.resolve('typescript'))
  return readdirSync(folder)
    .filter((file) => /^lib\.(es|dom|webworker).*\.d\.ts$/.test(file))
    .map((file) => readFileSync(new URL(file, folder), 'utf8').replace(/\/\*[^]*?\*\//g, ''))
    .join('\n')
}

/**
 * Mangles the simulation's property names, except those that are built in, that the page uses or that appear in
 * strings. A test compares the result with unmodified servers.
 */
async function mangled(world, page) {
  const texts = [...world.matchAll(/["'`]([A-Za-z_$][\w$]*)["'`]/g)].map(([, word]) => word)
  const reserved = new Set([...texts, ...`${page} ${builtInDeclarations()}`.match(/[A-Za-z_$][\w$]*/g)])
  const { code } = await transform(world, {
    minify: true,
    target: 'es2023',
    mangleProps: /./,
    mangleCache: Object.fromEntries([...reserved].map((name) => [name, false])),
  })
  return code
}

async function make() {
  const begunMs = Date.now()
  const parts = await Promise.all([
    ...Object.entries(bundlesOnDemand).map(([to, from]) =>
      bundle(from, to, [onlyDefinitions, optionsAsNumbers]),
    ),
    ...Object.entries(bundles).map(([to, from]) => bundle(from, to)),
    ...Object.entries(JSON.parse(readFileSync(`${here}missing-rules.json`, 'utf8'))).map(([name, mutation]) =>
      bundle(bundles['play/world.js'], `play/without/${name}.js`, [...small, without(mutation)]),
    ),
  ])
  rmSync(site, { recursive: true, force: true })
  for (const folder of ['play/without', 'tree']) mkdirSync(`${site}/${folder}`, { recursive: true })
  cpSync(`${here}static`, site, { recursive: true })
  const page = parts.find(({ to }) => to === 'play/play.js').code
  for (const { to, code } of parts)
    writeFileSync(`${site}/${to}`, to === 'play/world.js' ? await mangled(code, page) : code)
  writeFileSync(made, pages.map(weigh).join(''))
  utimesSync(made, begunMs / 1000, begunMs / 1000)
}

function weigh({ name, html, folder, mostBytes }) {
  const files = [html, ...Object.keys(bundles).filter((file) => file.startsWith(folder))]
  const bytes = files.map((file) => gzipSync(readFileSync(`${site}/${file}`), { level: 9 }).length)
  const sum = bytes.reduce((a, b) => a + b)
  const each = files.map((file, k) => `${file} ${kB(bytes[k])}`).join(', ')
  const verdict =
    sum > mostBytes ? `MORE than the ${kB(mostBytes)} that it may have` : `${kB(mostBytes)} at most`
  return `${name}: ${kB(sum)} with gzip, ${verdict} (${each})\n`
}

const kB = (count) => `${(count / 1000).toFixed(1)} kB`

if (!isNew()) await make()
process.stdout.write(readFileSync(made, 'utf8'))
