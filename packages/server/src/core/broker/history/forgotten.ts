/**
 * Up to where messages have expired without a trace in their topic's row, per retention policy. A reader from before
 * that position may have missed something.
 */
import { filtersOverlap, type LogIndex, type Timestamp } from '@jwp/protocol'
import type { Policies } from '../retention/policies.js'

export interface Position {
  readonly index: LogIndex
  readonly timestamp: Timestamp
}

export const origin: Position = { index: 0, timestamp: 0 }

export const later = (a: Position, b: Position): Position => ({
  index: Math.max(a.index, b.index),
  timestamp: Math.max(a.timestamp, b.timestamp),
})

/** By the policy's filter. */
export type ForgottenRows = readonly (readonly [policy: string, Position])[]

const byDefault = ''

export class Forgotten {
  readonly #positions = new Map<string, Position>()

  constructor(private readonly policies: Pick<Policies, 'all' | 'covering' | 'of'>) {}

  get rows(): ForgottenRows {
    return [...this.#positions]
  }

  /** For the topics that match this filter; undefined: for broadcasts. */
  of(filter: string | undefined): Position {
    const policy = filter === undefined ? this.policies.of(undefined) : this.policies.covering(filter)
    let position = this.#get(policy?.filter ?? byDefault)
    for (const [other, its] of this.#positions)
      if (filter !== undefined && other !== byDefault && filtersOverlap(filter, other))
        position = later(position, its)
    return position
  }

  advance(policy: string | undefined, position: Position): void {
    this.#positions.set(policy ?? byDefault, later(this.#get(policy ?? byDefault), position))
  }

  /** Call before advancing: a new policy's topics start from the default policy's position. */
  addPolicies(): void {
    for (const { filter } of this.policies.all()) this.advance(filter, origin)
  }

  /** @param upTo what these rows say of later positions is ignored */
  merge(rows: ForgottenRows, upTo: Position = { index: Infinity, timestamp: Infinity }): void {
    const theirs = new Map(rows)
    const merged = [...new Set([...this.#positions.keys(), ...theirs.keys()])].map((policy) => {
      const { index, timestamp } = theirs.get(policy) ?? theirs.get(byDefault) ?? origin
      const bounded = { index: Math.min(index, upTo.index), timestamp: Math.min(timestamp, upTo.timestamp) }
      return [policy, later(this.#get(policy), bounded)] as const
    })
    for (const [policy, position] of merged) this.#positions.set(policy, position)
  }

  truncateTo(end: LogIndex): void {
    for (const [policy, { index, timestamp }] of this.#positions)
      this.#positions.set(policy, { index: Math.min(index, end), timestamp })
  }

  #get(policy: string): Position {
    return this.#positions.get(policy) ?? this.#positions.get(byDefault) ?? origin
  }
}
