/** Formats a message as one human-readable line: time, topic, user and content. */
import type { Broadcast } from '@jwp/client'
import { unixMsOfTimestamp, visibleText, type Activity } from '@jwp/protocol'
import { exactJsonOf } from './exact-json.js'
import type { Palette } from '../../shared/terminal/palette.js'

/**
 * @param unixMs when the message was ordered
 * @param topic undefined for a broadcast
 */
export function drawActivity(
  activity: Activity,
  unixMs: number,
  palette: Palette,
  topic: string | undefined,
): string {
  const { authenticated_user: user } = activity
  const time = new Date(unixMs).toTimeString().slice(0, 8)
  const about = topic === undefined ? '' : `${palette('dim', visibleText(topic))} `
  return `${palette('dim', time)} ${about}${palette('cyan', visibleText(typeof user === 'string' ? user : '?'))} ${visibleText(textOf(activity))}`
}

/** Shows a message whose only field is `text` as plain text, and any other as JSON. */
function textOf(activity: Activity): string {
  const keys = Object.keys(activity).filter((key) => key !== 'authenticated_user')
  const { text } = activity
  return keys.length === 1 && typeof text === 'string' ? text : exactJsonOf(activity, false)
}

/** A dead letter's failure reason, as a suffix for its line. Empty for any other message. */
export function drawDeadLetter({ deadLetter }: Broadcast): string {
  if (deadLetter === undefined) return ''
  const { reason, error, attempts, publisher, n, timestamp } = deadLetter
  const why = error === undefined ? reason : `${reason}: ${error}`
  const original = `message ${n} of ${publisher}, ${new Date(unixMsOfTimestamp(timestamp)).toISOString()}`
  return visibleText(` (${why}; ${attempts} ${attempts === 1 ? 'attempt' : 'attempts'}; ${original})`)
}
