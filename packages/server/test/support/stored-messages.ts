/** Messages for the tests of the history's store, and a store that is driven without a server. */
import { asEpoch, asPublisherId, LogRun, logRuns } from '@jwp/protocol'
import { ClosedHistory, type FileWrite, type HistoryFiles } from '@jwp/server/core/internal'
import { unbounded } from '#dist/core/broker/history/values/scan.js'
import { scanPages, seriesByTime } from '#dist/core/broker/history/segments/lookups.js'
import { partWhere } from '#dist/core/broker/history/segments/series.js'
import { decodeSlices, type Slice } from '#dist/core/broker/history/values/chunks.js'
import { emptyState } from '#dist/core/broker/history/storage/state.js'

export const epoch = asEpoch('1.root#a')
export const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from }, (_, k) => from + k)

/** A body that occurs in no other message. */
export const bodyOf = (index: number, length = 1_000, of = epoch): Buffer =>
  Buffer.alloc(length, '.').fill(`<${of} ${index}>`, 0, Math.min(length, `<${of} ${index}>`.length))

/** A message whose timestamp equals its index. */
export function messageAt(index: number, topic = 'a', length = 1_000, of = epoch): Slice {
  const entry = {
    kind: 'activity',
    publisher: asPublisherId('p'),
    n: index,
    epoch: of,
    timestamp: index,
  } as const
  return { index, run: LogRun.of({ ...entry, body: bodyOf(index, length, of), ...(topic && { topic }) }) }
}

/** Joins the messages that continue one another. */
export function joined(messages: readonly Slice[]): Slice[] {
  return logRuns(messages.map(({ run }) => run.entryAt(0))).map((run) => ({ run, index: run.firstN }))
}

export const indexesIn = (slices: Iterable<Slice>): number[] =>
  [...slices].flatMap(({ run, index }) => range(index, index + run.count))

export const coverageUpTo = (to: number) => [{ epoch, from: 0, to, fromTimestamp: 0, toTimestamp: to }]

export class StoreUnderTest extends ClosedHistory {
  nowMs = 0

  constructor(readonly files: HistoryFiles) {
    super(files)
  }

  get segments() {
    return this.store.segments
  }

  add(messages: readonly Slice[], source: 'log' | 'elsewhere' = 'log'): void {
    this.segments.add(messages, source)
  }

  remove(holds: (index: number, epoch: string) => boolean): void {
    for (const topic of this.topics.all.keys())
      for (const series of seriesByTime(this.segments, topic, [0, Infinity], false)) {
        const part = partWhere(series, (index) => holds(index, series.extent.epoch))
        if (part !== undefined)
          this.segments.remove(topic, this.segments.byId.get(part.extent.segment)!, part.stretches)
      }
  }

  /** Takes a step of the background work, and begins a write. */
  begin(fields: object = {}): FileWrite {
    this.store.maintain((this.nowMs += 10))
    return this.store.takeWrite({ ...emptyState, ...(this.store.stored?.state as object), ...fields })
  }

  /** Writes until the background work is done. */
  async settle(write: (write: FileWrite) => Promise<void> | void, fields: object = {}): Promise<void> {
    do {
      await write(this.begin(fields))
      this.store.written()
    } while (this.store.hasChanged || (this.store.nextMs ?? Infinity) <= this.nowMs + 10)
  }

  /** All readable messages, by epoch and index. */
  read(): Slice[] {
    const extents = this.segments.extents.all.sort(
      (a, b) => a.epoch.localeCompare(b.epoch) || a.first - b.first,
    )
    return extents.flatMap((extent) =>
      [...scanPages(this.segments, extent, { ...unbounded, isBackward: false })].flatMap((it) =>
        it.run ? [it] : [],
      ),
    )
  }

  /** The messages of a copy, which is closed afterwards. */
  exported(): Slice[] {
    const copy = this.copy()
    const slices = [...copy.parts].flatMap(({ add }) => add.flatMap(([, content]) => decodeSlices(content)))
    copy.close()
    return slices.sort((a, b) => a.run.epoch.localeCompare(b.run.epoch) || a.index - b.index)
  }
}
