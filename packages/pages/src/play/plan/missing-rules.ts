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
    rule: 'When the root dies, only the server that has most may take its place.',
    hint: 'kill the root',
    acts: [{ atMs: 500, does: 'kill', to: ['a'] }],
    pace: 1 / 10,
    seen: 'A server took over that lacked messages which some people had read. They got other places in the order.',
  },
  {
    name: 'send-again',
    rule: 'When two halves meet, the one that gives way sends its messages again.',
    hint: 'cut off b for four seconds',
    acts: [
      { atMs: 500, does: 'part', to: ['b'] },
      { atMs: 4_500, does: 'heal', to: [] },
    ],
    pace: 1,
    seen: 'The half of b took over the list of the other half. What only b’s people had said was in no list any more.',
  },
  {
    name: 'ask-the-root',
    rule: 'Only the root may say who hangs where.',
    hint: 'kill the root, and wait for ten seconds',
    acts: [{ atMs: 500, does: 'kill', to: ['a'] }],
    pace: 1,
    seen: 'b found a place below c, and c below b. They hang in a ring, and nobody is at the top.',
  },
]
