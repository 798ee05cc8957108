/** Five minutes of `npm run bench -- rehearsal`, and three broken builds that its audit must catch. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import { inCheckout } from '../support/reference/paths.js'
import { Program } from '../support/reference/program.js'

function newFolder(t: ExecutionContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'jwp-test-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  return folder
}

async function rehearse(
  t: ExecutionContext,
  ...flags: string[]
): Promise<[code: number | null, printed: string]> {
  t.timeout(1_200_000)
  const command = [
    process.execPath,
    inCheckout('bench/dist/main.js'),
    'rehearsal',
    '--out',
    newFolder(t),
    ...flags,
  ]
  const rehearsal = new Program('the rehearsal', command)
  t.teardown(() => rehearsal.crash())
  return [await rehearsal.ended, rehearsal.printed]
}

// A tenth of the fleet, because other tests share the machine.
test('five minutes of the rehearsal pass its audit', async (t) => {
  const seed = process.env['PROPERTY_SEED'] ?? '1'
  const [code, printed] = await rehearse(t, '--minutes', '5', '--devices', '200', '--seed', seed)
  t.is(code, 0, printed)
  t.regex(printed, /, [1-9] faults: 224 clients, [\d,]{5,} messages/)
})

/** Writes a `jwp` script that replaces a piece of the server's core as it loads. */
function brokenBuild(t: ExecutionContext, file: string, from: string, to: string): string {
  const path = inCheckout(`packages/server/dist/core/${file}`)
  const parts = readFileSync(path, 'utf8').split(from)
  t.is(parts.length, 2, `${file} has "${from}" once`)
  const folder = newFolder(t)
  const urlOf = (each: string): string => JSON.stringify(pathToFileURL(each).href)
  const broken = JSON.stringify({ format: 'module', shortCircuit: true, source: parts.join(to) })
  writeFileSync(
    join(folder, 'hooks.mjs'),
    `export const load = (url, context, next) => (url === ${urlOf(path)} ? ${broken} : next(url, context))`,
  )
  writeFileSync(
    join(folder, 'jwp.mjs'),
    `import { register } from 'node:module'
    register('./hooks.mjs', import.meta.url)
    const { start } = await import(${urlOf(inCheckout('packages/cli/dist/start.js'))})
    await start(process.argv.slice(2))`,
  )
  return join(folder, 'jwp.mjs')
}

const sessions = 'broker/mqtt-sessions/persistent-sessions.js'

for (const [flaw, finding, file, from, to] of [
  [
    'forgets the subscriptions of a resumed session',
    'lost',
    sessions,
    "if (resumed === undefined)\n            this.deleteAll(index, key, 'p', 'a', 's', 'f', 'i');",
    "this.deleteAll(index, key, 's');\nif (resumed === undefined) this.deleteAll(index, key, 'p', 'a', 'f', 'i');",
  ],
  [
    'forgets what a resumed session has acknowledged',
    'repeated',
    sessions,
    'mark: Math.min(mark, common),',
    'mark: 0,',
  ],
  [
    'publishes the will of a connected client',
    'false will',
    'protocols/mqtt/connection.js',
    'return this.#run(packet, this.session);',
    `{ this.#run(packet, this.session); const { will } = this.connecting;
    return will && packet.type === 'publish' && this.needs.publishing.publishWill(will); }`,
  ],
] as const)
  test(`the rehearsal's audit fails a server that ${flaw}`, async (t) => {
    const flags = ['--minutes', '1.2', '--devices', '100', '--seed', '1', '--faults', 'restart-haproxy']
    const [code, printed] = await rehearse(t, ...flags, '--program', brokenBuild(t, file, from, to))
    t.is(code, 1, printed)
    t.regex(printed, new RegExp(`^ +[1-9][\\d,]* {2}${finding}$`, 'm'))
  })
