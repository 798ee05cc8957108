/** `npm run bench -- peers` measures a cell of a JWP network and of the reference beside it, and prints the row. */
import test from 'ava'
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'

const bench = fileURLToPath(new URL('../../../bench/dist/main.js', import.meta.url))
/** Peers are measured on Linux only. */
const onLinux = process.platform === 'linux' ? test : test.skip

onLinux('a tiny cell of JWP and of the reference loses nothing and is in the table', async (t) => {
  t.timeout(600_000)
  const argv =
    'peers --rows message --systems jwp,ref-node-ordered --runs 1 --warm-up 0.5 --seconds 0.5 --quiet 0'
  const { stdout } = await promisify(execFile)(process.execPath, [bench, ...argv.split(' ')])
  const lines = stdout.split('\n').filter((line) => line.startsWith('|'))
  const [head, , ...rows] = lines.map((line) => line.split('|').map((word) => word.trim()))
  const cell = (name: string, column: string): string | undefined =>
    rows.find((row) => row[1] === name)?.[head!.indexOf(column)]
  for (const system of ['jwp', 'ref-node-ordered']) {
    t.is(cell(system, 'lost'), '0', stdout)
    t.is(cell(system, 'out of order'), '0', stdout)
    t.regex(cell(system, 'messages/s') ?? '', /^[1-9]/, stdout)
    t.regex(cell(system, 'RSS MB per server') ?? '', /^[1-9]/, stdout)
  }
  t.regex(cell('jwp ÷ ref-node-ordered', 'messages/s') ?? '', /^\d/, stdout)
})

onLinux('a clock answers the questions that benches ask', async (t) => {
  t.timeout(600_000)
  const argv = '--rows w4 --systems jwp-clock --runs 1 --seconds 0.5 --quiet 0'
  const { stdout } = await promisify(execFile)(process.execPath, [bench, ...argv.split(' ')])
  t.regex(stdout, /^\| jwp-clock +\| +[1-9]/m)
})

onLinux('a row or system that is not there is refused in words', async (t) => {
  for (const [flag, words] of [
    ['--rows', /no such row: nothing/],
    ['--systems', /no such system: nothing/],
  ] as const) {
    // Peers are what is measured when nothing else is named.
    const refused = await t.throwsAsync(promisify(execFile)(process.execPath, [bench, flag, 'nothing']))
    t.regex((refused as Error & { stderr: string }).stderr, words)
  }
})

onLinux('all rows and systems are listed, with what is missing', async (t) => {
  const { stdout } = await promisify(execFile)(process.execPath, [bench, '--list'])
  for (const name of [
    'w1',
    'ingest',
    'w2',
    'w3',
    'w4',
    'jwp-data',
    'nats-jetstream',
    'redis',
    'ref-node-ordered',
  ])
    t.regex(stdout, new RegExp(`^${name} `, 'm'))
})

test('a figure that is not there is refused, and nothing is measured', async (t) => {
  const refused = await t.throwsAsync(promisify(execFile)(process.execPath, [bench, 'nothing']))
  const { code, stderr } = refused as Error & { code: number; stderr: string }
  t.is(code, 2)
  t.regex(stderr, /npm run bench -- own/)
})
