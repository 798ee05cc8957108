/** Formats a dead letter's failure reason, as a suffix for its line on a terminal. */
import type { Broadcast } from '@jwp/client'
import { unixMsOfTimestamp, visibleText } from '@jwp/protocol'

/** Returns an empty string if the message is not a dead letter. */
export function drawDeadLetter({ deadLetter }: Broadcast): string {
  if (deadLetter === undefined) return ''
  const { reason, error, attempts, publisher, n, timestamp } = deadLetter
  const why = error === undefined ? reason : `${reason}: ${error}`
  const original = `message ${n} of ${publisher}, ${new Date(unixMsOfTimestamp(timestamp)).toISOString()}`
  return visibleText(` (${why}; ${attempts} ${attempts === 1 ? 'attempt' : 'attempts'}; ${original})`)
}
