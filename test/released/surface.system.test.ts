/** Every name in `surface.json` must exist. A new export must be listed there, so that none is public by accident. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { connect } from '@jwp/client'
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { ask } from '../support/ask-http.js'
import { RealCluster } from '../support/real-cluster.js'
import { Declarations } from './declarations.js'
import { surface } from './surface.js'

const root = fileURLToPath(new URL('../../../', import.meta.url))
const categories = Object.keys(surface)
const unchecked = new Set(categories)

/** What our own packages still import from a public entry point. Any release may change these names. */
const internalExports: typeof surface = {
  '@jwp/simulator': ['nodePlatform', 'replayCommand'],
}

/** These metrics and status fields come from /proc, so every release has provided them only on Linux. */
const onlyOnLinux = [
  'process_max_fds gauge',
  'process_heap_bytes gauge',
  'process_virtual_memory_bytes gauge',
  '.servers[].machine.openFiles',
]
const isExpected = (name: string): boolean => process.platform === 'linux' || !onlyOnLinux.includes(name)

function expectAll(t: ExecutionContext, category: string, offered: Iterable<string>): void {
  unchecked.delete(category)
  const today = new Set(offered)
  t.deepEqual(
    surface[category]!.filter((name) => isExpected(name) && !today.has(name)),
    [],
    `missing from ${category}`,
  )
}

/** The entry points that have a category such as `exports @jwp/client`. */
const entryPointsWith = (kind: string): string[] =>
  categories
    .filter((category) => category.startsWith(`${kind} `))
    .map((category) => category.slice(kind.length + 1))

/** Every path into a JSON value: `.a`, `.a.b`, `.list[].c`. */
function pathsIn(value: unknown, path = ''): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => pathsIn(item, `${path}[]`))
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([key, item]) => [
    `${path}.${key}`,
    ...pathsIn(item, `${path}.${key}`),
  ])
}

const jsonLines = (text: string): Record<string, unknown>[] =>
  text
    .split('\n')
    .slice(0, -1)
    .filter((line) => line.startsWith('{'))
    .map((line) => JSON.parse(line) as Record<string, unknown>)

const fromCli = async <Module>(file: string): Promise<Module> =>
  (await import(new URL(`../../../packages/cli/dist/${file}`, import.meta.url).href)) as Module

test.serial('all released entry points and exports still exist', async (t) => {
  expectAll(
    t,
    'entry points',
    surface['entry points']!.filter((name) => existsSync(new URL(import.meta.resolve(name)))),
  )
  for (const name of entryPointsWith('exports'))
    expectAll(t, `exports ${name}`, Object.keys((await import(name)) as object))
})

test.serial('all released types, type members and log events still exist', (t) => {
  const declarations = new Declarations([...entryPointsWith('types'), '@jwp/server/core'])
  for (const name of entryPointsWith('types')) expectAll(t, `types ${name}`, declarations.names(name))
  for (const name of entryPointsWith('members')) expectAll(t, `members ${name}`, declarations.members(name))
  expectAll(t, 'log events', declarations.variants('@jwp/server/core', 'ServerEvent', 'event'))
})

test.serial('a public entry point exports only the listed names', (t) => {
  const entryPoints = entryPointsWith('types')
  t.true(entryPoints.includes('@jwp/client'))
  const declarations = new Declarations(entryPoints)
  for (const entryPoint of entryPoints) {
    const listed = new Set([...surface[`types ${entryPoint}`]!, ...(internalExports[entryPoint] ?? [])])
    t.deepEqual(
      declarations.names(entryPoint).filter((name) => !listed.has(name)),
      [],
      `${entryPoint}: export a new name from /internal, or list it in surface.json if users need it`,
    )
  }
})

interface Flag {
  readonly char?: string
  readonly aliases?: readonly string[]
  readonly allowNo?: boolean
  readonly options?: readonly string[]
}

test.serial('all released commands, flags, exit codes and environment variables still exist', async (t) => {
  const { COMMANDS } = await fromCli<{ COMMANDS: Record<string, { flags?: Record<string, Flag> }> }>(
    'command-table.js',
  )
  const flags = Object.entries(COMMANDS).flatMap(([command, { flags = {} }]) => [
    command,
    ...Object.entries(flags)
      .flatMap(([name, { char, aliases = [], allowNo, options = [] }]) => [
        ...[name, char ?? name, allowNo === true ? `no-${name}` : name],
        ...aliases,
        ...options.map((option) => `${name}=${option}`),
      ])
      .map((flag) => `${command} ${flag}`),
  ])
  expectAll(t, 'flags', flags)

  const { exitCodes } = await fromCli<{ exitCodes: Record<string, number> }>('shared/failure/exit-codes.js')
  expectAll(
    t,
    'exit codes',
    Object.entries(exitCodes).map(([name, code]) => `${name}=${code}`),
  )

  const sources = readdirSync(join(root, 'packages'))
    .map((name) => join(root, 'packages', name, 'src'))
    .filter((folder) => existsSync(folder))
    .flatMap((folder) =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((file) => join(folder, file)),
    )
    .filter((file) => file.endsWith('.ts'))
  // A variable must appear as a whole string or a property name. A mention in a help text does not count.
  const named = sources.flatMap(
    (file) => readFileSync(file, 'utf8').match(/(?<=')JWP_\w+(?=')|(?<=^ *|\{ )JWP_\w+(?=[:,])/gm) ?? [],
  )
  // The other variables are derived from the flags of servers and clocks.
  const { optionOf } = await fromCli<{ optionOf: (flag: Flag) => object | undefined }>(
    'shared/flags/flags-from.js',
  )
  const { variableOf } = await fromCli<{ variableOf: (option: object) => string }>(
    'shared/flags/variables.js',
  )
  const derived = ['server', 'clock']
    .flatMap((command) => Object.values(COMMANDS[command]!.flags!))
    .flatMap((flag) => optionOf(flag) ?? [])
    .map(variableOf)
  expectAll(t, 'env', [...named, ...derived])
})

test.serial('a running cluster still has all released status fields, metrics and JSON output', async (t) => {
  const cluster = new RealCluster(t)
  const clock = await cluster.startClock()
  const a = await cluster.startServer('a', undefined, ['--json', '--data', join(cluster.folder, 'a')])
  const b = await cluster.startServer('b', 'a', ['--data', join(cluster.folder, 'b')])
  const get = async (port: number, path: string): Promise<string> =>
    (await ask({ port, path, tls: false }))!.text
  const output = async (...argv: string[]): Promise<string> => {
    const command = cluster.start(argv[0]!, 0, argv)
    t.is(await command.ended, 0, command.printed())
    return command.printed()
  }

  const listener = cluster.start('listener', 0, ['client', '-rp', String(b.port), '--listen', '--count', '1'])
  const publisher = await connect({ servers: [`localhost:${b.port}`] })
  t.teardown(() => publisher.close({ now: true }))
  const piped = await eventually('the listener prints a message', async () => {
    await publisher.send({ a: 1 })
    return jsonLines(listener.printed())[0]
  })
  expectAll(t, 'client pipe', pathsIn(piped))

  // The parent's latency is measured with the first heartbeat.
  await eventually('b has measured its parent', async () => (await cluster.status('b'))?.parentLatencyMs)
  expectAll(t, 'status server', [
    ...pathsIn(await cluster.status('a')),
    ...pathsIn(await cluster.status('b')),
  ])
  expectAll(t, 'status clock', pathsIn(JSON.parse(await get(clock.port, '/status'))))
  for (const [name, { port }] of Object.entries({ server: a, clock }))
    expectAll(t, `metrics ${name}`, (await get(port, '/metrics')).match(/(?<=^# TYPE ).*/gm) ?? [])
  expectAll(
    t,
    'json log',
    jsonLines(a.printed()).flatMap((line) =>
      Object.keys(line).map((key) => `${String(line['event'])}.${key}`),
    ),
  )
  expectAll(t, 'json tree', pathsIn(JSON.parse(await output('tree', '-rp', String(a.port), '--json'))))
  expectAll(t, 'json sim', Object.keys(JSON.parse(await output('sim', '--seeds', '1', '--json')) as object))
})

test.serial('every category in surface.json was checked by a test', (t) => {
  t.deepEqual([...unchecked], [])
})
