/** Restates a session's progress on a branch of the log by publisher and sequence number, before it is truncated. */
import type { LogIndex, LogRun, PublisherId } from '@jwp/protocol'
import type { LogView } from '../../replication/services.js'
import { maxRanges, united, type NumberRange } from './number-ranges.js'
import type { Assignment } from './rows.js'

/** A message, or a copy of one, that may be unacknowledged. An open connection keeps `id` and `state` up to date. */
export interface Unfinished {
  /** The packet id, or 0 if the message has not been sent. */
  readonly id: number
  readonly state: string
  /** Defined if the message is sent in several copies. */
  readonly copy?: number | undefined
  /** The index at which a merge has appended the message again. */
  movedTo?: LogIndex | undefined
}

/** The client has acknowledged the messages up to `upTo` and those in `acknowledged`, unless they are `unfinished`. */
export interface Reached {
  readonly upTo: LogIndex
  readonly acknowledged: readonly LogIndex[]
  readonly unfinished: readonly (readonly [LogIndex, Unfinished])[]
}

export const unfinishedOf = (assigned: readonly Assignment[]): Reached['unfinished'] =>
  assigned
    .filter(({ retained }) => retained === undefined)
    .map(({ index, id, state, identifier }) => [index, { id, state, copy: identifier }])

interface Origin {
  readonly publisher: PublisherId
  readonly n: number
}

export const nameOf = ({ publisher, n }: Origin): string => `${n} ${publisher}`

export class BranchProgress {
  /** In log order. */
  readonly unfinished: readonly (Origin & { readonly message: Unfinished })[]
  readonly #acknowledged: readonly Origin[]
  readonly #upTo: LogIndex
  /** By publisher: the first and last of the session's messages up to `#upTo`. */
  readonly #passed = new Map<PublisherId, { readonly from: number; to: number }>()

  /**
   * @param end the last index before the branch
   * @param earlier the acknowledged messages that an earlier merge had moved
   */
  constructor(
    log: Pick<LogView, 'at' | 'last'>,
    end: LogIndex,
    { upTo, acknowledged, unfinished }: Reached,
    private readonly earlier: readonly NumberRange[],
  ) {
    const isOnBranch = (index: LogIndex): boolean => index > end && index <= log.last
    const originAt = (index: LogIndex): Origin => {
      const { publisher, n } = log.at(index)!
      return { publisher, n }
    }
    this.#upTo = upTo
    this.#acknowledged = acknowledged.filter(isOnBranch).map(originAt)
    this.unfinished = unfinished
      .filter(([index]) => isOnBranch(index))
      .sort(([a], [b]) => a - b)
      .map(([index, message]) => ({ ...originAt(index), message }))
  }

  get isEmpty(): boolean {
    return this.#passed.size + this.#acknowledged.length + this.unfinished.length + this.earlier.length === 0
  }

  /** Call in log order with the branch's messages that the session subscribes to. @param first the run's index */
  add({ publisher, firstN, count }: LogRun, first: LogIndex): void {
    if (first > this.#upTo) return
    const to = firstN + Math.min(count - 1, this.#upTo - first)
    const range = this.#passed.get(publisher)
    if (range !== undefined) range.to = to
    else if (this.#passed.size < maxRanges) this.#passed.set(publisher, { from: firstN, to })
  }

  /** The messages that the client has acknowledged by now. */
  acknowledged(): NumberRange[] {
    const open = this.unfinished.filter(({ message }) => message.state !== 'done')
    const ranges = [...this.earlier]
    const rest = new Map(this.#passed)
    for (const { publisher, n, message } of open) {
      const range = rest.get(publisher)
      if (range === undefined || n < range.from || n > range.to) continue
      ranges.push({ publisher, from: range.from, to: n - 1 })
      // Messages are sent in order, so nothing is acknowledged beyond an unsent one.
      if (message.id === 0) rest.delete(publisher)
      else rest.set(publisher, { from: n + 1, to: range.to })
    }
    for (const [publisher, range] of rest) ranges.push({ publisher, ...range })
    const openNames = new Set(open.map(nameOf))
    for (const { publisher, n } of [...this.#acknowledged, ...this.unfinished])
      if (!openNames.has(nameOf({ publisher, n }))) ranges.push({ publisher, from: n, to: n })
    return united(ranges.filter(({ from, to }) => from <= to))
  }
}
