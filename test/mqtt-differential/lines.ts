/**
 * Formats a client's received packets as lines of text for comparison. The first word of a line is its category (lane).
 * Order is compared only among lines of the same lane.
 */
import type { Message } from './steps.js'

export interface Arrival {
  readonly topic: string
  /** The payload without its padding. */
  readonly payload: string
  readonly qos: number
  readonly retain: boolean
  readonly dup: boolean
  readonly identifiers: readonly number[]
  readonly expiry: 'short' | 'long' | undefined
  readonly hasProperties: boolean
}

export const payloadOf = ({ n, isEmpty }: Message): string => (isEmpty === true ? '' : `m${n}`)

export const nameOf = ({ topic, payload }: Pick<Arrival, 'payload' | 'topic'>): string =>
  `${topic}=${payload}`

/**
 * Formats a received message. QoS 0, QoS 1 or 2, and shared messages go into separate lanes. MQTT-4.6.0-5 guarantees
 * order only within a QoS, and section 4.8.2 guarantees none for shared subscriptions.
 */
export function lineOf(arrival: Arrival): string {
  const { topic, qos, retain, dup, identifiers, expiry, hasProperties } = arrival
  return [
    topic === 's' ? 'shared' : qos === 0 ? 'unreliable' : 'reliable',
    nameOf(arrival),
    `qos${qos}`,
    retain && 'retain',
    dup && 'dup',
    identifiers.length > 0 && `ids=${[...identifiers].sort((a, b) => a - b).join()}`,
    expiry !== undefined && `expiry=${expiry}`,
    hasProperties && 'properties',
  ]
    .filter((part) => part !== false)
    .join(' ')
}

/**
 * The sort key of a line: normally its first word, which keeps the arrival order within a lane. Shared messages, and
 * the closing of two connections in a takeover, have no defined order, so they sort by the whole line.
 */
const keyOf = (line: string): string => (/^(shared|end)/.test(line) ? line : line.split(' ')[0]!)

export const inLanes = (lines: readonly string[]): string[] =>
  [...lines].sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : keyOf(a) > keyOf(b) ? 1 : 0))
