/**
 * Copies an activity when it is published, so that later changes to the caller's object have no effect. Invalid
 * activities are rejected here: otherwise each server in turn would disconnect the client when it resends them.
 */
import {
  maxJsonDepth,
  maxLineBytes,
  maxTopicBytes,
  maxUsernameBytes,
  whyTooLong,
  type Activity,
} from '@jwp/protocol'
import { depthOf } from '@jwp/protocol/internal'

export type ActivityCopy =
  | { readonly ok: true; readonly activity: Activity; readonly bytes: number }
  | { readonly ok: false; readonly info: string }

/** Space reserved for the command's fields around the activity. */
const envelopeBytes = 1_024
/** Space reserved for a topic, each of whose bytes may be escaped. */
const topicBytes = 2 * maxTopicBytes

/** JSON writes these as `{}`, whatever they contain. */
const opaqueTypes = ['ArrayBuffer', 'Blob', 'DataView', 'Map', 'Promise', 'Set']

/**
 * Copies the activity through JSON. The result's `bytes` is the length of that JSON, exact for ASCII.
 * @param propertyBytes the size of the message's properties, which share its line and count in `bytes`
 */
export function copyActivity(original: unknown, hasTopic: boolean, propertyBytes = 0): ActivityCopy {
  const limitBytes = maxLineBytes - envelopeBytes - (hasTopic ? topicBytes : 0) - propertyBytes
  let text: string | undefined
  try {
    text = JSON.stringify(original)
  } catch (error) {
    return refused(
      `the activity cannot be serialised as JSON: ${error instanceof Error ? error.message : String(error)}`,
    )
  }
  if (text?.startsWith('{') !== true) return refused('an activity must be a JSON object')
  const type = text === '{}' ? Object.prototype.toString.call(original).slice(8, -1) : ''
  if (opaqueTypes.includes(type)) return refused(`an activity must be a JSON object, not of the type ${type}`)
  if (isLongerThan(text, limitBytes))
    return refused(
      `the activity exceeds ${limitBytes} bytes${propertyBytes > 0 ? ', the space that its properties leave' : ''}`,
    )
  const whyNot = whyTooLong(finishedBytes(text), envelopeBytes + 6 * maxUsernameBytes)
  if (whyNot !== undefined) return refused(whyNot)
  const activity = JSON.parse(text) as Activity
  // The enclosing command adds one level of nesting.
  if (text.length > 2 * maxJsonDepth && depthOf(activity) >= maxJsonDepth)
    return refused(`the activity is nested deeper than ${maxJsonDepth - 1} levels`)
  return { ok: true, activity, bytes: text.length + propertyBytes }
}

const refused = (info: string): ActivityCopy => ({ ok: false, info })

function isLongerThan(text: string, bytesOfUtf8: number): boolean {
  // A UTF-16 unit takes at most three bytes, so short text need not be measured.
  if (text.length * 3 <= bytesOfUtf8) return false
  let bytes = 0
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i)
    // JSON.stringify escapes lone surrogates, so any surrogate here is one of a pair, which takes four bytes in UTF-8.
    const isSurrogate = unit >= 0xd800 && unit <= 0xdfff
    bytes += unit < 0x80 ? 1 : unit < 0x800 || isSurrogate ? 2 : 3
  }
  return bytes > bytesOfUtf8
}

/** An upper bound on the activity's size as delivered to subscribers, where Unicode line separators are escaped. */
function finishedBytes(text: string): number {
  const separators = text.match(/[\u0085\u2028\u2029]/g)?.length ?? 0
  return Math.min(3 * text.length, maxLineBytes - envelopeBytes) + 4 * separators
}
