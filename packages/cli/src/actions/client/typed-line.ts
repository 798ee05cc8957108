/** Parses a typed or piped input line into a message or a command. */
import type { Activity } from '@jwp/protocol'

export type TypedLine =
  | { readonly is: 'blank' }
  | { readonly is: 'activity'; readonly activity: Activity }
  /** A slash command and its arguments. */
  | { readonly is: 'command'; readonly name: string; readonly rest: string }
  /** Text that starts like JSON but is not an object. The user must confirm before it is published as text. */
  | { readonly is: 'unclear'; readonly text: string }

/**
 * A JSON object is an activity as it stands, `/word` is a command, and any other text becomes the `text` of an activity.
 * `//text` is the text "/text".
 */
export function readTypedLine(line: string): TypedLine {
  const text = line.trim()
  if (text === '') return { is: 'blank' }
  if (text.startsWith('//')) return { is: 'activity', activity: { text: text.slice(1) } }
  if (text.startsWith('/')) {
    const [, name, rest] = /^\/(\S*)\s*([\s\S]*)$/.exec(text)!
    return { is: 'command', name: name!, rest: rest! }
  }
  const activity = objectIn(text)
  if (activity !== undefined) return { is: 'activity', activity }
  return /^[{[]/.test(text) ? { is: 'unclear', text } : { is: 'activity', activity: { text } }
}

/**
 * Parses a piped line, which must be a JSON object, or returns undefined. A byte order mark is stripped from any line,
 * because the input may be several concatenated files.
 */
export const activityOfPipedLine = (line: string): Activity | undefined =>
  objectIn(line.replace(/^\ufeff/, ''))

/** Parses plain text or a JSON object where no confirmation prompt is possible. Returns undefined for anything else. */
export function activityOfTypedLine(line: string): Activity | undefined {
  const typed = readTypedLine(line)
  return typed.is === 'activity' ? typed.activity : undefined
}

function objectIn(text: string): Activity | undefined {
  try {
    const value: unknown = JSON.parse(text)
    return typeof value === 'object' && value !== null && !Array.isArray(value)
      ? (value as Activity)
      : undefined
  } catch {
    return undefined
  }
}
