/**
 * Keeps control characters and non-characters out of the strings that MQTT clients are sent. A receiver may treat such
 * a packet as malformed (MQTT 5, section 1.5.4), and libmosquitto does: one retained message would disconnect it at
 * every attempt. Publishers may send them, and stored messages have them, so they are handled on the way out.
 */
import type { Platform } from '@jwp/protocol'

const unfit = /[\p{Cc}\p{Cs}\p{Noncharacter_Code_Point}]/gu

const ids = { payloadFormat: 0x01, responseTopic: 0x08, correlationData: 0x09, user: 0x26 }
const maxStringBytes = 65_535

type Text = Pick<Platform, 'decodeUtf8' | 'encodeUtf8'>

export const isFit = (text: string): boolean => text.search(unfit) === -1

export const fitText = (text: string): string => text.replace(unfit, '\ufffd')

/** The text in quotes, with those characters as escapes, for the log. */
export const quoted = (text: string): string =>
  JSON.stringify(text).replace(unfit, (character) => `\\u{${character.codePointAt(0)!.toString(16)}}`)

/**
 * Replaces those characters in a message's encoded properties. A response topic that has one is left out instead, since
 * replies would go to another topic. So is a property that the replacement makes too long.
 * @returns the same array if nothing had to change
 */
export function fitProperties(properties: Uint8Array, text: Text): Uint8Array {
  const fieldEnd = (at: number): number => at + 2 + ((properties[at]! << 8) | properties[at + 1]!)
  const parts: Uint8Array[] = []
  let copiedTo = 0
  for (let at = 0, end: number; at < properties.length; at = end) {
    const id = properties[at]!
    const second = id === ids.payloadFormat ? at + 2 : fieldEnd(at + 1)
    end = id === ids.user ? fieldEnd(second) : second
    if (id === ids.payloadFormat || id === ids.correlationData) continue
    if (isPlain(properties, at + 3, second) && isPlain(properties, second + 2, end)) continue
    const strings = [text.decodeUtf8(properties.subarray(at + 3, second))]
    if (id === ids.user) strings.push(text.decodeUtf8(properties.subarray(second + 2, end)))
    if (strings.every(isFit)) continue
    parts.push(properties.subarray(copiedTo, at))
    copiedTo = end
    const fields = strings.map((each) => text.encodeUtf8(fitText(each)))
    if (id === ids.responseTopic || fields.some(({ length }) => length > maxStringBytes)) continue
    parts.push(Uint8Array.of(id))
    for (const field of fields) parts.push(Uint8Array.of(field.length >> 8, field.length & 0xff), field)
  }
  return parts.length === 0 ? properties : joined([...parts, properties.subarray(copiedTo)])
}

function isPlain(bytes: Uint8Array, from: number, to: number): boolean {
  for (let k = from; k < to; k++) if (bytes[k]! < 0x20 || bytes[k]! >= 0x7f) return false
  return true
}

function joined(parts: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0))
  let at = 0
  for (const part of parts) bytes.set(part, (at += part.length) - part.length)
  return bytes
}
