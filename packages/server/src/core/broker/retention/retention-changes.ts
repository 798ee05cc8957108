/** Publishes policies and purges: an operator's, answered once they are applied here, and those that a snapshot lacks. */
import {
  hasLimit,
  maxPolicies,
  maxTombstones,
  policyFlags,
  type LogIndex,
  type Platform,
  type PolicyBody,
  type PolicyLimits,
  type PolicyRow,
  type PurgeBody,
  type Tombstone,
} from '@jwp/protocol'
import type { Outbox } from '../../outbox.js'
import type { LevelGate } from '../../replication/log/level-gate.js'
import type { Log } from '../../replication/log/log.js'
import type { OwnEntries, WhenApplied } from '../../replication/log/own-entries.js'
import type { Policies } from './policies.js'
import { limitsOf } from './policy-index.js'
import type { Purges } from './purges.js'

export type RetentionChange = { readonly filter: string; readonly by: string } & (
  { readonly does: 'set'; readonly limits: PolicyLimits } | { readonly does: 'remove' | 'purge' }
)

export interface RetentionChangesNeeds {
  readonly policies: Pick<Policies, 'all' | 'lacks' | 'rows'>
  readonly purges: Pick<Purges, 'coveredBy' | 'covers' | 'rows'>
  readonly log: Pick<Log, 'base' | 'baseline' | 'runFrom'>
  readonly levelGate: Pick<LevelGate, 'open' | 'whyNot'>
  readonly ownEntries: Pick<OwnEntries, 'publish'>
  readonly platform: Pick<Platform, 'encodeUtf8'>
  readonly outbox: Pick<Outbox, 'push'>
}

export class RetentionChanges {
  readonly #needs: RetentionChangesNeeds

  constructor(needs: RetentionChangesNeeds) {
    this.#needs = needs
  }

  /** @param request the shell's request id, repeated in the answer */
  make(request: number, change: RetentionChange): void {
    const { levelGate } = this.#needs
    const kind = change.does === 'purge' ? 'purge' : 'policy'
    const refusal = levelGate.whyNot(kind)
    if (refusal !== undefined) return this.#refuse(request, refusal)
    // The barrier brings the tables up to date, and its timestamp bounds a purge.
    this.#afterBarrier((index) => {
      const whyNot = this.#whyNot(change) ?? levelGate.open(kind)
      if (whyNot !== undefined) this.#refuse(request, whyNot)
      else if (change.does === 'purge') this.#purge(request, change, index)
      else this.#setPolicy(request, change, change.does === 'set' ? change.limits : {})
    })
  }

  keepPolicies(before: ReadonlyMap<string, PolicyRow>): void {
    const { policies } = this.#needs
    this.#republish('policy', () =>
      [...before]
        .filter(([filter, row]) => policies.lacks(filter, row))
        .map(([filter, { heads, knows }]) => ({ filter, limits: limitsOf(heads), knows })),
    )
  }

  keepTombstones(before: ReadonlyMap<string, Tombstone>): void {
    const { purges } = this.#needs
    this.#republish('purge', () =>
      Array.from(before, ([filter, row]) => ({ filter, before: row.before })).filter(
        (body) =>
          purges.rows.get(body.filter)?.before !== body.before && !purges.covers(body.filter, body.before),
      ),
    )
  }

  #republish(kind: 'policy' | 'purge', missing: () => readonly (PolicyBody | PurgeBody)[]): void {
    if (missing().length === 0) return
    // The log after the snapshot may contain them, or changes that supersede them.
    this.#afterBarrier(() => {
      for (const body of missing())
        if (this.#needs.levelGate.open(kind) === undefined) this.#publish(kind, body)
    })
  }

  #whyNot({ does, filter }: RetentionChange): string | undefined {
    const { policies, purges } = this.#needs
    if (does === 'purge')
      return purges.rows.size >= maxTombstones && purges.coveredBy(filter, Infinity).length === 0
        ? `the limit of ${maxTombstones} purged filters is reached: purge a wider filter, which replaces those it covers`
        : undefined
    if (policies.all().some((policy) => policy.filter === filter)) return undefined
    if (does === 'remove') return `there is no retention policy for ${filter}`
    return policies.all().length >= maxPolicies
      ? `the limit of ${maxPolicies} retention policies is reached: combine policies with wildcards`
      : undefined
  }

  #setPolicy(request: number, { filter, by }: RetentionChange, limits: PolicyLimits): void {
    const { policies, outbox } = this.#needs
    this.#publish(
      'policy',
      { filter, limits, knows: policies.rows.get(filter)?.knows ?? [], by },
      (index) => {
        const holds = limitsOf(policies.rows.get(filter)?.heads ?? [])
        if (!hasLimit(holds) || policyFlags(holds) === policyFlags(limits))
          return outbox.push({ type: 'answer-operator', request, index })
        this.#refuse(
          request,
          `a concurrent change with a longer retention (${policyFlags(holds)}) won: repeat the command to override it`,
        )
      },
    )
  }

  #purge(request: number, { filter, by }: RetentionChange, barrier: LogIndex): void {
    const { log, outbox } = this.#needs
    // A snapshot may have covered the barrier.
    const before =
      barrier > log.base ? log.runFrom(barrier, barrier).firstTimestamp : log.baseline().lastTimestamp
    this.#publish('purge', { filter, before, by }, (index) =>
      outbox.push({ type: 'answer-operator', request, index }),
    )
  }

  #afterBarrier(then: WhenApplied): void {
    this.#needs.ownEntries.publish('barrier', new Uint8Array(0), then)
  }

  #publish(kind: 'policy' | 'purge', body: PolicyBody | PurgeBody, then?: WhenApplied): void {
    const { ownEntries, platform } = this.#needs
    ownEntries.publish(kind, platform.encodeUtf8(JSON.stringify(body)), then)
  }

  #refuse(request: number, info: string): void {
    this.#needs.outbox.push({ type: 'answer-operator', request, info })
  }
}
