/**
 * Servers that lack one rule: each is a file of its own, made from the code with that rule taken out, and fetched when
 * somebody asks for it. `missing-rules.json` has the change to the code, by the rule's name.
 */
import type { Act } from '@jwp/simulator/play'

export interface MissingRule {
  /** Name of its file, and in addresses. */
  readonly name: string
  /** The rule that they do not have. */
  readonly rule: string
  /** What shows it, in words, and as it is done for those who want to watch. */
  readonly hint: string
  readonly acts: readonly Act[]
  /** Milliseconds of the world in one of ours: the lamp turns red after some seconds. */
  readonly pace: number
  /** What has happened when it is red, and why. */
  readonly seen: string
}

export const missingRules: readonly MissingRule[] = [
  {
    name: 'most-wins',
    rule: 'When the root fails, only the server with the most complete log may take over.',
    hint: 'kill the root',
    acts: [{ atMs: 500, does: 'kill', to: ['a'] }],
    pace: 1 / 10,
    seen: 'The new root lacked messages that some clients had already received, so they were reordered.',
  },
  {
    name: 'send-again',
    rule: 'When a partition heals, the side whose log is truncated resends its messages.',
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
    hint: 'kill the root, and wait for ten seconds',
    acts: [{ atMs: 500, does: 'kill', to: ['a'] }],
    pace: 1,
    seen: 'b attached to c, and c to b. They form a cycle with no root.',
  },
]
