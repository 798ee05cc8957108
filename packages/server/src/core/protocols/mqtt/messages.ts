/** Converts between MQTT's application messages and the broker's stored ones. */
import {
  fromBase64,
  metaOf,
  payloadOfRecord,
  toBase64,
  unixMsOfTimestamp,
  type LogIndex,
  type MessageMeta,
  type Platform,
} from '@jwp/protocol'
import { encodeOnce, type MessageBatch } from '../../broker/delivery/stream-event.js'
import type { ApplicationMessage, QoS } from './packets.js'

/** A stored message, decoded once for all its MQTT subscribers. */
export interface Stored {
  readonly index: LogIndex
  readonly topic: string
  readonly payload: Uint8Array
  readonly qos: QoS
  /** It was published with the retain flag. */
  readonly isRetained: boolean
  readonly properties: Uint8Array | undefined
  readonly expiresUnixMs: number | undefined
  readonly lifetimeSeconds?: number | undefined
  readonly session: string | undefined
}

const nothing = new Uint8Array(0)

export const storedMessagesOf = encodeOnce(({ run, first }: MessageBatch, platform): Stored[] =>
  Array.from(run.ends, (_end, k) => {
    const body = run.bodyAt(k)
    const { qos = 2, props, ttl, session } = metaOf(body, platform)
    return {
      index: first + k,
      topic: run.topic!,
      // An empty activity clears a retained message, as an empty payload does.
      payload: run.retain === 'clear' ? nothing : payloadOfRecord(body, platform),
      qos: qos as QoS,
      isRetained: run.retain !== undefined,
      properties: props === undefined ? undefined : fromBase64(props),
      expiresUnixMs: ttl === undefined ? undefined : unixMsOfTimestamp(run.firstTimestamp + k) + 1_000 * ttl,
      lifetimeSeconds: ttl,
      session,
    }
  }),
)

/** The remaining lifetime; 0 or less: it has expired. It never grows, even if the log's clock is ahead of ours. */
export const expirySecondsOf = (
  { expiresUnixMs, lifetimeSeconds = Infinity }: Stored,
  unixMs: number,
): number | undefined =>
  expiresUnixMs === undefined
    ? undefined
    : Math.min(lifetimeSeconds, Math.ceil((expiresUnixMs - Math.max(unixMs, 0)) / 1_000))

export function metaFor(
  { qos, properties, expirySeconds }: ApplicationMessage,
  platform: Platform,
): MessageMeta {
  return {
    qos,
    ...(properties !== undefined && properties.length > 0 && { props: toBase64(properties, platform) }),
    ...(expirySeconds !== undefined && { ttl: expirySeconds }),
  }
}

/** FNV-1a of topic and payload. */
export function hashOf({ topic, payload }: ApplicationMessage): number {
  let hash = 0x811c9dc5
  for (let k = 0; k < topic.length; k++) hash = Math.imul(hash ^ topic.charCodeAt(k), 0x01000193)
  for (const byte of payload) hash = Math.imul(hash ^ byte, 0x01000193)
  return hash >>> 0
}
