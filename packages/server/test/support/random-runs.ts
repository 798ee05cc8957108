/** Runs of a few publishers for model-based tests. Each body identifies the step that created it. */
import { asPublisherId, EntryRun, type PendingEntry, type PublisherId } from '@jwp/protocol'
import type { Arbitrary } from 'fast-check'
import * as fc from 'fast-check'

export const publishers: readonly PublisherId[] = ['a', 'b'].map(asPublisherId)

export function runOf(publisher: PublisherId, firstN: number, count: number, mark = 0): EntryRun {
  const bodies = Array.from({ length: count }, (_, k) => new Uint8Array((firstN + k) % 4).fill(mark))
  return EntryRun.ofBodies(publisher, 'activity', firstN, bodies)
}

/** A range of one publisher's sequence numbers. Generated ranges often overlap. */
export interface Span {
  readonly publisher: PublisherId
  readonly firstN: number
  readonly count: number
}

export const span: Arbitrary<Span> = fc.record({
  publisher: fc.constantFrom(...publishers),
  firstN: fc.integer({ min: 1, max: 20 }),
  count: fc.integer({ min: 1, max: 8 }),
})

export const keyOf = ({ publisher, n }: PendingEntry): string => `${publisher}${n}`

/** Sorts entries by publisher and sequence number. */
export const inOrder = <Entry extends PendingEntry>(entries: Iterable<Entry>): Entry[] =>
  [...entries].sort((a, b) => (a.publisher === b.publisher ? a.n - b.n : a.publisher < b.publisher ? -1 : 1))
