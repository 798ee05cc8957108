/** Converts binary payloads to and from their JSON wire form. */
import { fromBase64, toBase64, type Activity, type MessageMeta } from '@jwp/protocol'
import { BadOption, NotPublished } from './errors.js'
import { decodeUtf8 } from './utf8.js'

/** The payload limit, chosen so that its base64 form fits into a line. */
const maxRawBytes = 750 * 1_024

const activityOpening = '"activity":{'
const encoder = new TextEncoder()
/** Payloads are stored outside the message objects, so that those have the same fields whatever their payload. */
const payloads = new WeakMap<object, { readonly text?: string; readonly base64?: string }>()

let keepsAll = false

/**
 * Makes `payloadOf` return the original bytes of JSON messages too, not only of raw ones. This keeps a copy of each
 * message received after the call.
 */
export function keepAllPayloads(): void {
  keepsAll = true
}

/** `instanceof` would miss the arrays of another realm, such as Jest's sandbox. */
export const isRawPayload = (payload: unknown): payload is string | Uint8Array =>
  typeof payload === 'string' || Object.prototype.toString.call(payload) === '[object Uint8Array]'

/** @throws BadOption, NotPublished */
export function rawActivityOf(payload: unknown): Activity {
  if (!isRawPayload(payload))
    throw new BadOption('sendRaw: the payload must be a string or a Uint8Array; use send for objects')
  const bytes = typeof payload === 'string' ? encoder.encode(payload) : payload
  if (bytes.length > maxRawBytes) throw new NotPublished(`the payload exceeds ${maxRawBytes} bytes`)
  return { base64: toBase64(bytes, { decodeUtf8 }) }
}

/** Remembers the payload of a line with `meta` (`message-record.ts` of @jwp/protocol). */
export function noteRawPayload(value: unknown, line: { toString(): string } | undefined): void {
  const { meta, activity } = (value ?? {}) as { meta?: MessageMeta | null; activity?: Activity | null }
  if (!(meta ?? keepsAll) || typeof activity !== 'object' || activity === null) return
  if (meta?.raw !== undefined) payloads.set(activity, { base64: meta.raw })
  else if (meta?.in !== undefined) payloads.set(activity, { [meta.in]: activity[meta.in] })
  else if (line !== undefined) payloads.set(activity, { text: objectIn(line.toString()) })
}

/** Extracts the activity's original text, since parsing loses whitespace and number formatting. */
function objectIn(line: string): string {
  const from = line.indexOf(activityOpening) + activityOpening.length
  return `{${line.slice(from, Math.max(from, line.lastIndexOf('"authenticated_user":"') - 1))}}`
}

/**
 * The bytes of a received message, as published with `sendRaw` or MQTT. Of an activity, its JSON without
 * `authenticated_user`.
 * @example for await (const message of lamp) console.log(new TextDecoder().decode(payloadOf(message)))
 */
export function payloadOf({ activity }: { readonly activity: object }): Uint8Array {
  const { text, base64 } = payloads.get(activity) ?? {}
  if (base64 !== undefined) return fromBase64(base64)
  return encoder.encode(text ?? JSON.stringify({ ...activity, authenticated_user: undefined }))
}
