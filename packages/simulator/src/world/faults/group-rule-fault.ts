/** An operator makes an ACL rule that concerns the workers of consumer groups, and resets it later. */
import { verdictOf, type Random } from '@jwp/protocol'
import type { FaultScene } from './fault-scene.js'

/** Workers are anonymous and have no client id, and every group's filter matches `jobs/a`. */
export const groupRules = {
  'a part of the filter': { verdict: 'deny', may: 'subscribe', filter: 'jobs/a', who: 'everyone' },
  'a missing client id': { verdict: 'deny', may: 'subscribe', filter: '{client}/a', who: 'anonymous' },
  'names for users': { verdict: 'allow', may: 'group', filter: '+', who: 'users' },
  'own names': { verdict: 'allow', may: 'group', filter: '{user}', who: 'everyone' },
  'other users': { verdict: 'deny', may: 'subscribe', filter: 'jobs/#', who: 'users' },
} as const

/** The rule that must not affect the workers. */
export const harmlessRule = groupRules['other users']

export interface GroupRuleFault {
  readonly kind: 'worker'
  readonly does: 'rule'
  readonly atMs: number
  readonly rule: keyof typeof groupRules
  /** Selects the live server that gets the operator's request. */
  readonly order: number
  readonly forMs: number
}

const resetEveryMs = 500

export function drawGroupRules(random: Random, harmMs: number): GroupRuleFault[] {
  return Array.from({ length: random.pick([0, 0, 1, 3]) }, () => ({
    kind: 'worker',
    does: 'rule',
    atMs: Math.floor(random.between(1_500, harmMs)),
    rule: random.pick(Object.keys(groupRules) as GroupRuleFault['rule'][]),
    order: random.below(16),
    forMs: random.pick([50, 500, 2_000]),
  }))
}

export function strikeGroupRule(scene: FaultScene, { rule, order, forMs }: GroupRuleFault): void {
  const change = groupRules[rule]
  const alive = scene.alive()
  alive[order % Math.max(1, alive.length)]?.receive({ type: 'change-access', request: 0, change })
  // Keep resetting the rule for the rest of the run. It can reappear when a partition heals or a server restarts with
  // its disk.
  const reset = (): void => {
    const holders = scene.alive().filter(({ core }) =>
      core
        .inspect()
        .access()
        .some((row) => row.filter === change.filter && verdictOf(row) !== 'default'),
    )
    holders
      .find(({ state }) => state === 'running')
      ?.receive({ type: 'change-access', request: 0, change: { ...change, verdict: 'default' } })
    scene.queue.after(resetEveryMs, reset)
  }
  scene.queue.after(forMs, reset)
}

export function describeGroupRule({ rule, forMs }: GroupRuleFault): string {
  const { verdict, may, filter, who } = groupRules[rule]
  return `${verdict} ${may} ${filter} --who ${who} for ${forMs}ms`
}
