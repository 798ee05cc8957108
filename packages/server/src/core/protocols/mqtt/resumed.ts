/** The messages that a session's previous connection left unfinished, until this connection has dealt with them. */
import type { LogIndex } from '@jwp/protocol'
import type { Assignment } from '../../broker/services.js'
import { LazyMap } from './lazy-map.js'

export class Resumed {
  /** Those that have a packet id, until they are in flight again. */
  readonly byId = new LazyMap<number, Assignment>()
  /** Those that the stream has yet to deliver again. A message that is sent in several copies has one item for each. */
  readonly #byIndex = new LazyMap<LogIndex, Assignment[]>()

  constructor(assigned: readonly Assignment[]) {
    for (const assignment of assigned) {
      const { id, index, retained } = assignment
      if (id !== 0) this.byId.set(id, assignment)
      if (retained !== undefined) continue
      if (!this.#byIndex.has(index)) this.#byIndex.set(index, [])
      this.#byIndex.get(index)!.push(assignment)
    }
  }

  get isAwaiting(): boolean {
    return this.#byIndex.size > 0
  }

  /** What the session's progress must still list. */
  get assignments(): Assignment[] {
    return [...this.byId.values(), ...[...this.#byIndex.values()].flat().filter(({ id }) => id === 0)]
  }

  has(index: LogIndex): boolean {
    return this.#byIndex.has(index)
  }

  /** Removes the message at this index. @returns its copies that must be sent, or undefined if it is not resumed */
  take(index: LogIndex): Assignment[] | undefined {
    const copies = this.#byIndex.get(index)
    this.#byIndex.delete(index)
    return copies?.filter(isUndelivered)
  }

  /** Like `take`, for all messages in this range. */
  takeBetween(from: LogIndex, to: LogIndex): Assignment[] {
    return [...this.#byIndex.keys()].flatMap((index) =>
      from <= index && index <= to ? this.take(index)! : [],
    )
  }

  /** The log indexes in this range, ascending, of the messages that must be sent again. */
  awaited(from: LogIndex, to: LogIndex): LogIndex[] {
    return [...this.#byIndex]
      .flatMap(([index, copies]) =>
        from <= index && index <= to && copies.some(isUndelivered) ? [index] : [],
      )
      .sort((a, b) => a - b)
  }
}

const isUndelivered = ({ state }: Assignment): boolean => state !== 'received'
