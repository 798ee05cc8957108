/** The contract of a history store, checked against a plain list of chunks. */
import test, { type ExecutionContext } from 'ava'
import * as fc from 'fast-check'
import { asEpoch } from '@jwp/protocol'
import {
  MemoryHistoryStore,
  type Chunk,
  type HistoryStore,
  type HistoryWrite,
  type TopicRecord,
} from '@jwp/server/core'
import { downtimeBetween } from '#dist/shell/disk/history/downtime.js'

const contentOf = ({ length, last }: Chunk): Buffer => Buffer.alloc(length, `${last},`)

function conditionOf(store: HistoryStore, chunk: Chunk): string {
  const content = store.read(chunk)
  if (typeof content === 'string') return content
  return contentOf(chunk).equals(content) ? 'intact' : 'wrong'
}

const topics = ['', 'a', 'a/b', 'a\0', 'ü'.repeat(256)]
const epochs = [asEpoch('1.a#1'), asEpoch(`2.${'b'.repeat(3_000)}`)]

interface Subject {
  readonly store: HistoryStore & { write(write: HistoryWrite): Promise<void> | void }
  readonly close: () => Promise<void>
}

const steps = fc.array(
  fc.record({
    epoch: fc.constantFrom(...epochs),
    add: fc.array(fc.tuple(fc.constantFrom(...topics), fc.integer({ min: 1, max: 400 })), {
      maxLength: 40,
      size: 'max',
    }),
    remove: fc.array(fc.nat(), { maxLength: 40, size: 'max' }),
    records: fc.array(
      fc.tuple(fc.constantFrom(...topics), fc.option(fc.array(fc.maxSafeNat()), { nil: undefined })),
    ),
    probe: fc.nat(),
  }),
  { maxLength: 12, size: 'max' },
)

const sorted = (chunks: Iterable<Chunk>): Chunk[] =>
  [...chunks].sort((a, b) => a.last - b.last || a.batch.epoch.localeCompare(b.batch.epoch))

/** The order among equal keys is not part of the contract. */
function checkWalk(
  t: ExecutionContext,
  walk: (from: number, isBackward: boolean) => Iterable<Chunk>,
  chunks: readonly Chunk[],
  keyOf: (chunk: Chunk) => number,
  probe: number,
): void {
  const exact = chunks.length === 0 ? 1 : keyOf(chunks[probe % chunks.length]!)
  for (const from of [-1, 0, exact, exact + 1, Infinity])
    for (const sign of [1, -1]) {
      const found = [...walk(from, sign < 0)]
      const expected = chunks.filter((chunk) => sign * keyOf(chunk) >= sign * from)
      t.is(
        found.map(keyOf).join(),
        expected
          .map(keyOf)
          .sort((a, b) => sign * (a - b))
          .join(),
      )
      t.is(JSON.stringify(sorted(found)), JSON.stringify(sorted(expected)))
    }
}

const contract = test.macro(async (t, open: (t: ExecutionContext) => Promise<Subject>) => {
  const property = fc.property(steps, async (all) => {
    const { store, close } = await open(t)
    const ever: Chunk[] = []
    let scanned: Chunk[] = []
    const live = new Set<Chunk>()
    const records = new Map<string, TopicRecord>()
    // The last index of each epoch. Indexes and timestamps restart in every epoch, so different epochs have equal
    // timestamps.
    const ends = new Map(epochs.map((epoch) => [epoch, 0]))
    try {
      t.is(store.state(), undefined)
      for (const { epoch, probe, ...step } of all) {
        const from = ends.get(epoch)!
        const to = from + step.add.length
        ends.set(epoch, to)
        const batch = { epoch, from, to, firstTimestamp: 2 ** 50 + from, lastTimestamp: 2 ** 50 + to }
        const add = step.add.map(([topic, length], k): Chunk => {
          const [last, at] = [from + k + 1, 2 ** 50 + from + k + 1]
          return {
            topic,
            batch,
            first: last,
            last,
            firstTimestamp: at - 1,
            lastTimestamp: at,
            count: k + 1,
            length,
          }
        })
        const remove = step.remove.flatMap((n) => ever[n % ever.length] ?? [])
        const state = { to, ranges: [[epoch, from]] }
        await store.write({
          remove: structuredClone(remove),
          add: add.map((chunk) => [chunk, contentOf(chunk)]),
          topics: step.records,
          state,
        })
        for (const chunk of remove) live.delete(chunk)
        for (const chunk of add) live.add(chunk)
        ever.push(...add)
        for (const [topic, record] of step.records)
          if (record === undefined) records.delete(topic)
          else records.set(topic, record)

        t.deepEqual(store.state(), state)
        const isLive = ({ last, batch }: Chunk): boolean =>
          [...live].some((chunk) => chunk.last === last && chunk.batch.epoch === batch.epoch)
        t.is(
          scanned.map((chunk) => conditionOf(store, chunk)).join(),
          scanned.map((chunk) => (isLive(chunk) ? 'intact' : 'removed')).join(),
          'what a scan returned before the write',
        )
        scanned = epochs.flatMap((each) => [...store.ofEpoch(each, 0)])
        t.deepEqual(new Map([...store.topics()].sort()), new Map([...records].sort()))
        t.is(
          ever.map((chunk) => conditionOf(store, { ...chunk })).join(),
          ever.map((chunk) => (live.has(chunk) ? 'intact' : 'removed')).join(),
        )
        for (const topic of topics) {
          const chunks = [...live].filter((chunk) => chunk.topic === topic)
          checkWalk(t, store.ofTopic.bind(store, topic), chunks, (chunk) => chunk.lastTimestamp, probe)
        }
        for (const each of epochs) {
          const chunks = [...live].filter((chunk) => chunk.batch.epoch === each)
          checkWalk(t, store.ofEpoch.bind(store, each), chunks, (chunk) => chunk.batch.to, probe)
        }
      }
    } finally {
      await close()
    }
  })
  await fc.assert(property, { seed: 1, numRuns: 8, endOnFailure: true })
})

test('the in-memory store satisfies the HistoryStore contract', contract, () =>
  Promise.resolve({ store: new MemoryHistoryStore(), close: () => Promise.resolve() }),
)

test("a server's downtime is the smaller of the estimates from the wall clock and from the system uptime", (t) => {
  const then = [1_000_000, 500] as const
  t.is(downtimeBetween(then, [1_000_200, 700]), 200)
  t.is(downtimeBetween(then, [9_000_000, 700]), 200, 'the wall clock jumped ahead')
  t.is(downtimeBetween(then, [5, 700]), 0, 'the wall clock jumped back')
  t.is(downtimeBetween(then, [9_000_000, 300]), 300, 'after a reboot')
})
