/**
 * A client's received packets as comparable text. Each line starts with its lane, and order matters only within a lane.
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

/** MQTT-4.6.0-5 orders messages only within a QoS, and section 4.8.2 orders no shared ones. */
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

/** The sort key of a line. Shared messages have no order, nor do the ends of two connections in a takeover. */
const keyOf = (line: string): string => (/^(shared|end)/.test(line) ? line : line.split(' ')[0]!)

export const inLanes = (lines: readonly string[]): string[] =>
  [...lines].sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : keyOf(a) > keyOf(b) ? 1 : 0))
