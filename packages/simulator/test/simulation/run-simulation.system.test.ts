/** The output and exit code of `jwp sim`. */
import test from 'ava'
import { runSimulation, type SimulationOptions } from '@jwp/simulator'

async function linesOf(options: SimulationOptions): Promise<{ lines: string[]; exitCode: number }> {
  const lines: string[] = []
  const { exitCode } = await runSimulation({ ...options, write: (line) => lines.push(line) })
  return { lines, exitCode }
}

test.serial('a simulation without violations prints a summary and returns exit code 0', async (t) => {
  const seeds: number[] = []
  const { lines, exitCode } = await linesOf({
    firstSeed: 5,
    seeds: 3,
    onProgress: ({ seed, failed }) => seeds.push(seed + failed),
  })
  t.is(exitCode, 0)
  t.deepEqual(seeds, [5, 6, 7])
  t.regex(lines[0]!, /^3 runs \(faults: processes\), [\d.]+ per second$/)
  t.is(lines.at(-1), 'all guarantees held')
})

test.serial('a simulation trace lists time, process and event, and omits heartbeats', async (t) => {
  const { lines } = await linesOf({ firstSeed: 5, seeds: 1, trace: true })
  t.regex(lines[0]!, /^ +0\.0 {2}\S/)
  t.true(lines.some((line) => line.includes('is the root, term 1')))
  t.false(lines.some((line) => line.includes('HEARTBEAT')))
})

test.serial('with the json option, a simulation prints one object and nothing else', async (t) => {
  const { lines } = await linesOf({ seeds: 2, json: true, trace: true })
  t.is(lines.length, 1)
  const summary = JSON.parse(lines[0]!) as Record<string, unknown>
  t.is(summary['seeds'], 2)
  t.deepEqual(summary['failures'], [])
})

test.serial(
  'the report says how many cases of each guarantee were checked, and why the others were exempt',
  async (t) => {
    const options = { firstSeed: 115, seeds: 1, faults: 'all' } as const
    const lines: string[] = []
    const { coverage } = await runSimulation({ ...options, write: (line) => lines.push(line) })
    t.like(JSON.parse((await linesOf({ ...options, json: true })).lines[0]!), { coverage })
    t.true(coverage.some(({ excused }) => Object.keys(excused).length > 0))
    for (const { guarantee, unit, checked, excused } of coverage) {
      const total = Object.values(excused).reduce((sum, count) => sum + count, checked)
      t.true(
        lines.some((line) => line.startsWith(`  ${guarantee}: checked ${checked} of ${total} ${unit} (`)),
      )
      for (const [reason, count] of Object.entries(excused))
        t.true(lines.includes(`      ${count} excused because ${reason}`))
    }
  },
)

test.serial('an aborted simulation summarises the seeds that it has run', async (t) => {
  const abort = new AbortController()
  const { seeds } = await runSimulation({
    seeds: 1_000,
    write: () => undefined,
    signal: abort.signal,
    onProgress: ({ done }) => {
      if (done === 2) abort.abort()
    },
  })
  t.is(seeds, 2)
})
