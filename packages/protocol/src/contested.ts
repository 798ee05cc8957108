/**
 * A multi-value register, for values that both sides of a partition may change concurrently. Each change carries a
 * version vector of the changes that its author had seen. Concurrent changes are all kept, in whatever order they
 * arrive, and the strictest applies. Each kind of value defines which that is.
 */
import { asPublisherId, type PublisherId, type PublisherMark } from './ids.js'
import { count, list, pair, text, type Check } from './shape.js'

export interface Contested<Value> {
  /** The changes that no other has superseded, in log order. There is one, unless several were concurrent. */
  readonly heads: readonly (readonly [PublisherId, number, Value])[]
  /** The version vector for the next change: the last change seen from each publisher. */
  readonly knows: readonly PublisherMark[]
}

export interface ValueChange<Value> {
  readonly value: Value
  /** The value's version vector on the server that made the change. */
  readonly knows: readonly PublisherMark[]
  /** The publisher and number of the change's log entry. */
  readonly mark: PublisherMark
}

/**
 * The value after a change. The result does not depend on the order of the changes.
 * @param maxMarks the limit on stored heads and version-vector entries
 */
export function changedValue<Value>(
  before: Contested<Value> | undefined,
  { value, knows, mark: [publisher, n] }: ValueChange<Value>,
  maxMarks: number,
): Contested<Value> {
  const known = new Map(before?.knows)
  const heads = before?.heads ?? []
  // The change is obsolete if the value's version vector already includes it.
  const isOld = (known.get(publisher) ?? 0) >= n
  const after = new Map(knows)
  const left = heads.filter(([by, number]) => (after.get(by) ?? 0) < number)
  for (const [by, number] of [...knows, [publisher, n] as const])
    if (number > (known.get(by) ?? 0)) {
      // Re-insert, so that the newest entries come last and survive trimming.
      known.delete(by)
      known.set(by, number)
    }
  return {
    heads: isOld ? heads : [...left, [publisher, n, value] as const].slice(-maxMarks),
    knows: [...known].slice(-maxMarks),
  }
}

export const publisherShape: Check<PublisherId> = (value, where) => asPublisherId(text(320)(value, where))

export const marksShape = (maxMarks: number): Check<PublisherMark[]> =>
  list(pair(publisherShape, count), maxMarks)

export function headsShape<Value>(check: Check<Value>, maxMarks: number): Check<Contested<Value>['heads']> {
  return list((value, where) => {
    const [by, n, said] = list<unknown>((each) => each, 3)(value, where)
    return [publisherShape(by, where), count(n, where), check(said, where)] as const
  }, maxMarks)
}
