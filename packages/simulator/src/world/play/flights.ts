/** Frames in flight between two hosts, for animation. */
import type { ServerMessage } from '@jwp/protocol'

/**
 * `up`: messages travelling to the root; `down`: messages travelling to subscribers; `clock`: a timestamp request or
 * grant; `copy`: a replication acknowledgement or commit; `talk`: a parent search or a login.
 */
export type FlightKind = 'up' | 'down' | 'clock' | 'copy' | 'talk'

export interface Flight {
  readonly from: string
  readonly to: string
  readonly kind: FlightKind
  /** The departure time in simulated milliseconds, with fractions. */
  readonly leavesMs: number
  readonly arrivesMs: number
}

const talk = new Set<ServerMessage['type']>([
  'AUTHENTICATE',
  'AUTHENTICATION_SUCCESS',
  'REFUSE',
  'CHECK',
  'CHECK_RESULT',
  'PROBE',
  'PROBE_RESULT',
])

const copies = new Set<ServerMessage['type']>(['HELD', 'ACK', 'LOG'])

/** Returns undefined for frames that are not shown, such as heartbeats. */
export function kindOfFrame(frame: unknown): FlightKind | undefined {
  if (typeof frame === 'string') return kindOfLines(frame)
  if (!Array.isArray(frame)) return 'clock'
  let kind: FlightKind | undefined
  for (const message of frame as readonly ServerMessage[]) {
    if ((message.type === 'UP' || message.type === 'LOG') && message.runs.length > 0)
      return message.type === 'UP' ? 'up' : 'down'
    if (copies.has(message.type)) kind ??= 'copy'
    if (talk.has(message.type)) kind = 'talk'
  }
  return kind
}

function kindOfLines(text: string): FlightKind | undefined {
  if (text.includes('"ACTIVITY_MESSAGE"')) return 'up'
  if (text.includes('"ACTIVITY_BROADCAST"')) return 'down'
  return text.includes('"LOGIN') ? 'talk' : undefined
}
