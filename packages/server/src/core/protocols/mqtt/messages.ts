/** Converts between MQTT's application messages and the broker's stored ones. */
import {
  fromBase64,
  metaOf,
  userOfLine,
  type DeadLetter,
  type LogIndex,
  type LogRun,
  type Platform,
  type Timestamp,
} from '@jwp/protocol'
import { deadLetterIn, pooledBytes, readPayload } from '@jwp/protocol/internal'
import { expiryUnixMsOf } from '../../broker/common/lifetime.js'
import { encodeOnce, type MessageBatch } from '../../broker/common/stream-event.js'
import { fitProperties, isFit } from './fit-strings.js'
import type { ApplicationMessage, QoS } from './packets.js'

/** A stored message, decoded once for all its MQTT subscribers. */
export interface Stored {
  readonly index: LogIndex
  readonly timestamp: Timestamp
  readonly topic: string
  readonly payload: Uint8Array
  readonly qos: QoS
  /** Whether the message was published with the retain flag. */
  readonly isRetained: boolean
  readonly properties: Uint8Array | undefined
  readonly expiresUnixMs: number | undefined
  readonly lifetimeSeconds?: number | undefined
  readonly session: string | undefined
  /** What had a string that MQTT clients may reject. The properties are repaired, but such a topic cannot be sent. */
  readonly unfit?: 'topic' | 'properties' | undefined
}

/** From this size on, a message is decoded once for all sessions, and its payload is not copied for each. */
export const largeBytes = 32_768

const nothing = new Uint8Array(0)

export const storedMessagesOf = encodeOnce(({ run, first }: MessageBatch, platform): Stored[] => {
  if (run.count === 1) return [storedMessageAt(run, 0, first, platform)]
  return Array.from(run.ends, (_end, k) => storedMessageAt(run, k, first + k, platform))
})

export function storedMessageAt(run: LogRun, k: number, index: LogIndex, platform: Platform): Stored {
  const body = run.bodyAt(k)
  const meta = metaOf(body, platform)
  const { qos = 2, props, ttl, session } = meta
  const own = props === undefined ? undefined : fromBase64(props)
  const dead = deadLetterIn(meta)
  const all =
    dead === undefined ? own : withDetails(own, { ...dead, user: userOfLine(body, platform) }, platform)
  const properties = all && fitProperties(all, platform)
  return {
    index,
    timestamp: run.firstTimestamp + k,
    topic: run.topic!,
    // A JWP client clears a retained message with an empty JSON object. MQTT subscribers must see that as an empty
    // payload.
    payload: run.retain === 'clear' ? nothing : readPayload(body, meta, platform, pooledBytes),
    qos: qos as QoS,
    isRetained: run.retain !== undefined,
    properties,
    expiresUnixMs: expiryUnixMsOf(meta, run.firstTimestamp + k),
    lifetimeSeconds: ttl,
    session,
    unfit: !isFit(run.topic!) ? 'topic' : properties === all ? undefined : 'properties',
  }
}

/** For a message that waits beyond its turn: copies its payload, which would keep a whole pool or frame in memory. */
export function detach(message: Stored): void {
  const { payload } = message
  if (payload.length < payload.buffer.byteLength)
    (message as { payload: Uint8Array }).payload = new Uint8Array(payload)
}

const userProperty = 0x26

/** Appends a dead letter's details as the user properties `dead-reason`, `dead-error` and so on. */
function withDetails(
  properties: Uint8Array = nothing,
  details: DeadLetter & { readonly user: string },
  { encodeUtf8 }: Pick<Platform, 'encodeUtf8'>,
): Uint8Array {
  const stringOf = (text: string): number[] => {
    const bytes = encodeUtf8(text)
    return [bytes.length >> 8, bytes.length & 0xff, ...bytes]
  }
  const added = Object.entries(details).flatMap(([name, value]) => [
    userProperty,
    ...stringOf(`dead-${name}`),
    ...stringOf(String(value)),
  ])
  return Uint8Array.from([...properties, ...added])
}

/** The remaining lifetime; negative: it has expired. It never grows, even if the log's clock is ahead of ours. */
export const expirySecondsOf = (
  { expiresUnixMs, lifetimeSeconds = Infinity }: Stored,
  unixMs: number,
): number | undefined => {
  if (expiresUnixMs === undefined) return undefined
  const leftMs = expiresUnixMs - Math.max(unixMs, 0)
  return leftMs <= 0 ? -1 : Math.min(lifetimeSeconds, Math.ceil(leftMs / 1_000))
}

/** Whether the message is only for clients that are connected when it is published. */
export const isLiveOnly = ({ qos, lifetimeSeconds }: Stored): boolean => qos === 0 || lifetimeSeconds === 0

/** FNV-1a of topic and payload. */
export function hashOf({ topic, payload }: ApplicationMessage): number {
  let hash = 0x811c9dc5
  for (let k = 0; k < topic.length; k++) hash = Math.imul(hash ^ topic.charCodeAt(k), 0x01000193)
  for (let k = 0; k < payload.length; k++) hash = Math.imul(hash ^ payload[k]!, 0x01000193)
  return hash >>> 0
}
