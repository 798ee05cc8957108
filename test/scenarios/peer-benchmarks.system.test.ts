/** Smoke tests of `npm run bench -- peers`, which compares JWP with reference systems and prints a table. */
import test from 'ava'
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'

const bench = fileURLToPath(new URL('../../../bench/dist/main.js', import.meta.url))
/** The comparison with other systems runs only on Linux. */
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

onLinux("the benchmark counts a message's payload bytes and one log entry", async (t) => {
  t.timeout(600_000)
  const { cell, stdout } = await measure('count-rooms', 'jwp-mqtt-counted')
  const count = (column: string): number => Number(cell('jwp-mqtt-counted', column)?.replaceAll(',', ''))
  t.is(count('lost'), 0, stdout)
  t.is(count('log entries'), 1, stdout)
  for (const column of ['log bytes', 'bytes that the root writes', 'leaf'])
    t.true(count(column) > 100, stdout)
})

onLinux(
  'a short benchmark of JWP and the reference loses no messages, and prints both results',
  async (t) => {
    t.timeout(600_000)
    const { cell, stdout } = await measure('message', 'jwp,ref-node-ordered')
    for (const system of ['jwp', 'ref-node-ordered']) {
      t.is(cell(system, 'lost'), '0', stdout)
      t.is(cell(system, 'out of order'), '0', stdout)
      t.regex(cell(system, 'messages/s') ?? '', /^[1-9]/, stdout)
      t.regex(cell(system, 'RSS MB per server') ?? '', /^[1-9]/, stdout)
    }
    t.regex(cell('jwp ÷ ref-node-ordered', 'messages/s') ?? '', /^\d/, stdout)
  },
)

onLinux('the TLS benchmark delivers every message', async (t) => {
  t.timeout(600_000)
  const { cell, stdout } = await measure('tls', 'jwp-tls')
  t.is(cell('jwp-tls', 'lost'), '0', stdout)
  t.regex(cell('jwp-tls', 'deliveries/s') ?? '', /^[1-9]/, stdout)
})

onLinux('the clock benchmark gets timestamps from a clock', async (t) => {
  t.timeout(600_000)
  const argv = '--rows w4 --systems jwp-clock --runs 1 --seconds 0.5 --quiet 0'
  const { stdout } = await promisify(execFile)(process.execPath, [bench, ...argv.split(' ')])
  t.regex(stdout, /^\| jwp-clock +\| +[1-9]/m)
})

onLinux('the benchmark refuses an unknown workload (--rows) or system with an explanation', async (t) => {
  for (const [flag, words] of [
    ['--rows', /no such row: nothing/],
    ['--systems', /no such system: nothing/],
  ] as const) {
    // `peers` is the default benchmark.
    const refused = await t.throwsAsync(promisify(execFile)(process.execPath, [bench, flag, 'nothing']))
    t.regex((refused as Error & { stderr: string }).stderr, words)
  }
})

onLinux('bench --list shows all workloads and systems', async (t) => {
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

test('an unknown benchmark name is refused before anything is measured', async (t) => {
  const refused = await t.throwsAsync(promisify(execFile)(process.execPath, [bench, 'nothing']))
  const { code, stderr } = refused as Error & { code: number; stderr: string }
  t.is(code, 2)
  t.regex(stderr, /npm run bench -- own/)
})
