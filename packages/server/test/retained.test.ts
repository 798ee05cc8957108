/** What is retained is what the log says, whatever was cut from it, dropped or brought by a snapshot. */
import test from 'ava'
import {
  asEpoch,
  asPublisherId,
  LogRun,
  type LogIndex,
  type RetainedRow,
  type RetainMark,
} from '@jwp/protocol'
import { nothingStored } from '@jwp/server/core'
import fc from 'fast-check'
import { Retained } from '#dist/core/broker/subscriptions/retained.js'
import { bytes, text } from './support/pieces.js'

interface Said {
  readonly topic: string
  readonly retain: RetainMark | undefined
  /** Which log it was said in. */
  readonly mark: number
}

const runAt = (index: LogIndex, { topic, retain, mark }: Said): LogRun =>
  LogRun.of({
    ...{ publisher: asPublisherId('lamp'), n: index, kind: 'activity', topic, retain },
    ...{ body: bytes(`${mark}: ${index}\n`), epoch: asEpoch(`${mark + 1}.root`), timestamp: index },
  })

/** As anybody would do it: the last one of each topic, of the whole log. */
function foldOf(log: readonly Said[]): string[] {
  const last = new Map<string, [LogIndex, string]>()
  for (const [place, { topic, retain, mark }] of log.entries()) {
    if (retain === 'clear') last.delete(topic)
    if (retain === 'keep') last.set(topic, [place + 1, `${topic} ${mark}: ${place + 1}`])
  }
  return [...last.values()].sort(([a], [b]) => a - b).map(([, line]) => line)
}

const named = (rows: Iterable<RetainedRow>): string[] =>
  Array.from(rows, ({ topic, line }) => `${topic} ${text(line).trim()}`)

const rowsOf = (retained: Retained): RetainedRow[] => {
  const rows: RetainedRow[] = []
  const all = retained.rows()
  for (let next = all.next(); next.done !== true; next = all.next()) rows.push(next.value)
  return rows
}

const share = fc.double({ min: 0, max: 1, noNaN: true })
const said = fc.record({
  topic: fc.constantFrom('a', 'b', 'c'),
  retain: fc.constantFrom<RetainMark | undefined>('keep', 'keep', 'clear', undefined),
})
const step = fc.oneof(
  { weight: 4, arbitrary: fc.record({ say: fc.array(said, { minLength: 1, maxLength: 5 }) }) },
  { weight: 1, arbitrary: fc.record({ cut: share }) },
  { weight: 2, arbitrary: fc.record({ settle: share }) },
  { weight: 1, arbitrary: fc.record({ moveOn: fc.constant(true) }) },
)

test('after anything that happens to the log it is the fold of the log, in its order', (t) => {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      let retained = new Retained()
      let log: Said[] = []
      let base = 0
      for (const [mark, each] of steps.entries()) {
        if ('say' in each)
          for (const one of each.say) {
            log.push({ ...one, mark })
            retained.applyActivities(runAt(log.length, log.at(-1)!), log.length)
          }
        else if ('cut' in each) {
          const end = log.length - Math.floor(each.cut * (log.length - base))
          log = log.slice(0, end)
          retained.truncateTo(end)
        } else if ('settle' in each) {
          const settled = base + Math.floor(each.settle * (log.length - base))
          const changes = new Map(retained.changesUpTo(settled))
          for (const [topic, row] of changes)
            t.deepEqual(
              row === undefined ? [] : named([row]),
              foldOf(log.slice(0, settled)).filter((line) => line.startsWith(topic)),
            )
          base = settled
          retained.settle(base)
        } else {
          // Another server begins with what this one has under its log, and reads the rest.
          const next = new Retained()
          const rows = retained.rowsAt(base)
          next.restart({
            base: { ...nothingStored.base, index: base, retained: rows },
            common: 0,
            droppedBefore: [],
          })
          for (let index = base + 1; index <= log.length; index++)
            next.applyActivities(runAt(index, log[index - 1]!), index)
          t.is(next.bytes, retained.bytes)
          retained = next
        }
        t.deepEqual(named(rowsOf(retained)), foldOf(log))
        for (const topic of ['a', 'b', 'c'])
          for (const filter of [topic, `${topic}/#`])
            t.is(retained.mayMatch(filter), retained.of(topic) !== undefined)
      }
    }),
  )
})

test('what is retained does not keep what came with it in memory', (t) => {
  const retained = new Retained()
  const whole = new Uint8Array(1_000_000)
  const run = new LogRun(
    ...([asPublisherId('lamp'), 'activity', 1, whole, 0, Uint32Array.of(10, 1_000_000)] as const),
    ...([asEpoch('1.root'), 1, 'a', 'keep'] as const),
  )
  retained.applyActivities(run.slice(0, 1), 1)
  t.is(retained.of('a')!.line.buffer.byteLength, 1_000_000, 'the log has it anyway')
  retained.settle(1)
  t.is(retained.of('a')!.line.buffer.byteLength, 10)
})
