/** A dead letter's details travel in its `meta`, so that its payload stays that of the original. */
import type { DeadLetter } from './groups.js'
import type { MessageMeta } from './message-record.js'
import { visibleText } from './visible-text.js'

export const deadReasons = ['failed', 'lease-expired', 'member-lost', 'unknown'] as const
export const maxErrorLength = 512

/** Truncates and escapes a handler's error text, so that it is safe for a terminal and valid as an MQTT string. */
export const errorTextOf = (text: string): string =>
  Array.from(visibleText(text.slice(0, maxErrorLength)).replace(/\p{Noncharacter_Code_Point}/gu, '?'))
    .slice(0, maxErrorLength)
    .join('')

export function metaOfDeadLetter(dead: DeadLetter): MessageMeta {
  const { reason, attempts, topic, publisher, n, timestamp, error } = dead
  return { dead: [reason, attempts, topic, publisher, n, timestamp, ...(error === undefined ? [] : [error])] }
}

/** Parses a dead letter's details. Returns undefined for the `meta` of any other message. */
export function deadLetterIn(meta: unknown): DeadLetter | undefined {
  const dead = (meta as MessageMeta | null | undefined)?.dead
  if (!Array.isArray(dead)) return undefined
  const [said, attempts, topic, publisher, n, timestamp, error] = dead as unknown[]
  if (typeof topic !== 'string' || typeof publisher !== 'string') return undefined
  if (typeof attempts !== 'number' || typeof n !== 'number' || typeof timestamp !== 'number') return undefined
  const reason = deadReasons.find((each) => each === said) ?? 'unknown'
  return { reason, ...(typeof error === 'string' && { error }), attempts, topic, publisher, n, timestamp }
}
