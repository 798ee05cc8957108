/**
 * The safety rules that the playground can disable. Each has its own worker bundle, fetched on demand and built with
 * the patch of the same name in `missing-rules.json`.
 */
import type { Act, SceneMode } from '@jwp/simulator/play'

export interface MissingRule {
  /** The rule's id, used in its bundle's file name and in URLs. */
  readonly name: string
  /** A description of the disabled rule. */
  readonly rule: string
  /** The mode in which the violation can be shown. Disabling the rule selects it. */
  readonly mode: SceneMode | undefined
  /** How to provoke the violation. `acts` does so automatically. */
  readonly hint: string
  readonly acts: readonly Act[]
  /** Simulated milliseconds per real millisecond, chosen so that the violation appears within seconds. */
  readonly pace: number
  /** The explanation shown once a guarantee is violated. */
  readonly seen: string
}

export const missingRules: readonly MissingRule[] = [
  {
    name: 'wait-for-members',
    rule: 'The root delivers a message only when all members have it.',
    mode: undefined,
    hint: 'drop the traffic from the root to both its children, and kill it a moment later',
    acts: [
      { atMs: 500, does: 'mute', to: ['a', 'b'] },
      { atMs: 500, does: 'mute', to: ['a', 'c'] },
      { atMs: 800, does: 'kill', to: ['a'] },
    ],
    pace: 1 / 4,
    seen: 'The old root delivered messages that were in no other log. Its successor put them in another order.',
  },
  {
    name: 'most-wins',
    rule: 'When the root fails, only the server with the most complete log may take over.',
    mode: 'available',
    hint: 'kill the root',
    acts: [{ atMs: 500, does: 'kill', to: ['a'] }],
    pace: 1 / 10,
    seen: 'The new root lacked messages that some clients had already received, so they were reordered.',
  },
  {
    name: 'send-again',
    rule: 'When a partition heals, the side whose log is truncated resends its messages.',
    mode: 'available',
    hint: 'partition b for four seconds',
    acts: [
      { atMs: 500, does: 'part', to: ['b'] },
      { atMs: 4_500, does: 'heal', to: [] },
    ],
    pace: 1,
    seen: 'The side of b adopted the other side’s log. Messages published only on b’s side were lost.',
  },
  {
    name: 'ask-the-root',
    rule: 'Only the root may approve a join.',
    mode: 'available',
    hint: 'kill the root, and wait for ten seconds',
    acts: [{ atMs: 500, does: 'kill', to: ['a'] }],
    pace: 1,
    seen: 'b attached to c, and c to b. They form a cycle with no root.',
  },
]

export const ruleNamed = (name: string | undefined): MissingRule | undefined =>
  missingRules.find((rule) => rule.name === name)
