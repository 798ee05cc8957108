/** A message's properties, to and from `meta.props`: base64 of their MQTT 5 encoding (section 3.3.2.3). */
import { fromBase64, toBase64 } from './base64.js'
import type { Platform } from './machine.js'
import { utf8Length } from './utf8-length.js'

/** The properties that a JSON client can set. */
export interface MessageProperties {
  readonly contentType?: string | undefined
  /** The MQTT 5 user properties as name-value pairs, in order. A name may repeat. */
  readonly userProperties?: readonly (readonly [name: string, value: string])[] | undefined
  /** The MQTT 5 Correlation Data, in base64. */
  readonly correlationData?: string | undefined
}

export interface StoredProperties extends MessageProperties {
  readonly responseTopic?: string | undefined
}

type Text = Pick<Platform, 'decodeUtf8' | 'encodeUtf8'>

const ids = { payloadFormat: 0x01, contentType: 0x03, responseTopic: 0x08, correlationData: 0x09, user: 0x26 }

/** MQTT's limit for one field. It applies here to all strings together. */
const maxBytes = 65_535
const maxUserProperties = 256
/** MQTT lets a subscriber disconnect when it receives one of these (section 1.5.4). */
const disallowed = /[\p{Cc}\p{Cs}\p{Noncharacter_Code_Point}]/u

export const isBase64 = (value: unknown): value is string =>
  typeof value === 'string' && value.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(value)

const isStringPair = (value: unknown): value is [string, string] =>
  Array.isArray(value) && value.length === 2 && value.every((each) => typeof each === 'string')

/** Why this value is not valid as `MessageProperties`, or undefined if it is. */
export function whyNoProperties(value: unknown): string | undefined {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    return 'properties must be an object'
  const { contentType = '', userProperties = [], correlationData = '' } = value as Record<string, unknown>
  if (typeof contentType !== 'string') return 'contentType must be a string'
  if (!Array.isArray(userProperties) || !userProperties.every(isStringPair))
    return 'userProperties must be an array of [name, value] strings'
  if (userProperties.length > maxUserProperties)
    return `userProperties has at most ${maxUserProperties} values`
  if (!isBase64(correlationData) || correlationData.length > (4 * maxBytes) / 3)
    return `correlationData must be at most ${maxBytes} bytes in padded base64`
  const strings = [contentType, ...userProperties.flat()]
  if (strings.some((each) => disallowed.test(each)))
    return 'contentType and userProperties must not contain control characters, non-characters or unpaired surrogates'
  return utf8Length(strings.join('')) > maxBytes
    ? `contentType and userProperties have at most ${maxBytes} bytes together`
    : undefined
}

/** @param properties must be valid */
export function encodeProperties(properties: StoredProperties, text: Text): string {
  const { contentType, responseTopic, correlationData, userProperties = [] } = properties
  const bytes: number[] = []
  const add = (id: number, ...fields: Uint8Array[]): void => {
    bytes.push(id)
    for (const field of fields) {
      bytes.push(field.length >> 8, field.length & 0xff)
      for (const byte of field) bytes.push(byte)
    }
  }
  if (contentType !== undefined) add(ids.contentType, text.encodeUtf8(contentType))
  if (responseTopic !== undefined) add(ids.responseTopic, text.encodeUtf8(responseTopic))
  if (correlationData !== undefined) add(ids.correlationData, fromBase64(correlationData))
  for (const [name, value] of userProperties) add(ids.user, text.encodeUtf8(name), text.encodeUtf8(value))
  return toBase64(new Uint8Array(bytes), text)
}

/**
 * Stops at an unknown property, and never throws.
 * @param text must keep a leading U+FEFF, or a server and a client would read different response topics
 */
export function decodeProperties(props: string, text: Pick<Text, 'decodeUtf8'>): StoredProperties {
  const bytes = fromBase64(props)
  let at = 0
  const field = (): Uint8Array => bytes.subarray(at + 2, (at += 2 + ((bytes[at]! << 8) | bytes[at + 1]!)))
  const string = (): string => text.decodeUtf8(field())
  const found: { contentType?: string; responseTopic?: string; correlationData?: string } = {}
  const userProperties: [string, string][] = []
  while (at < bytes.length) {
    const id = bytes[at++]
    if (id === ids.payloadFormat) at++
    else if (id === ids.contentType) found.contentType = string()
    else if (id === ids.responseTopic) found.responseTopic = string()
    else if (id === ids.correlationData) found.correlationData = toBase64(field(), text)
    else if (id === ids.user) userProperties.push([string(), string()])
    else break
  }
  return userProperties.length === 0 ? found : { ...found, userProperties }
}
