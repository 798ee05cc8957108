/** `npm run bench -- peers` measures a cell of a JWP network and of the reference beside it, and prints the row. */
import test from 'ava'
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'

const bench = fileURLToPath(new URL('../../../bench/dist/main.js', import.meta.url))
/** Peers are measured on Linux only. */
const onLinux = process.platform === 'linux' ? test : test.skip

/** Measures one row briefly, and returns its table. */
async function measure(row: string, systems: string) {
  const argv = `peers --rows ${row} --systems ${systems} --runs 1 --warm-up 0.5 --seconds 2 --quiet 0`
  const { stdout } = await promisify(execFile)(process.execPath, [bench, ...argv.split(' ')])
  const lines = stdout.split('\n').filter((line) => line.startsWith('|'))
  const [head, , ...rows] = lines.map((line) => line.split('|').map((word) => word.trim()))
  const cell = (name: string, column: string): string | undefined =>
    rows.find((row) => row[1] === name)?.[head!.indexOf(column)]
  return { cell, stdout }
}

onLinux('the MQTT baseline delivers every command once, and reports CPU time by server', async (t) => {
  t.timeout(600_000)
  const { cell, stdout } = await measure('commands', 'ref-node-mqtt-data')
  for (const column of ['lost', 'doubled', 'out of order'])
    t.is(cell('ref-node-mqtt-data', column), '0', stdout)
  for (const column of ['messages/s', 'CPU µs/message: root', 'leaf'])
    t.regex(cell('ref-node-mqtt-data', column) ?? '', /^[1-9]/, stdout)
})

onLinux('the counts of a message include its payload, and one log entry', async (t) => {
  t.timeout(600_000)
  const { cell, stdout } = await measure('count-rooms', 'jwp-mqtt-counted')
  const count = (column: string): number => Number(cell('jwp-mqtt-counted', column)?.replaceAll(',', ''))
  t.is(count('lost'), 0, stdout)
  t.is(count('log entries'), 1, stdout)
  for (const column of ['log bytes', 'bytes that the root writes', 'leaf'])
    t.true(count(column) > 100, stdout)
})

onLinux('a tiny cell of JWP and of the reference loses nothing and is in the table', async (t) => {
  t.timeout(600_000)
  const { cell, stdout } = await measure('message', 'jwp,ref-node-ordered')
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
