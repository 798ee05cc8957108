/**
 * Whom the log owes something: a user, or one of the devices of a user. Both are one text, so that whatever knows how far
 * a user has got the log knows it of a device as well.
 */
import { maxDeviceBytes } from './limits.js'
import { utf8Length } from './utf8-length.js'

/** No device's name has it. Of a user whose name has it, a further one at the end tells where the name ends. */
const separator = '\n'
/** What cannot be shown in a line of a terminal, or written in UTF-8. */
const unfit = /[\p{Cc}\p{Cs}]/u

/** Why this is no device's name, in words; undefined: it is one. */
export function whyNoDevice(value: unknown): string | undefined {
  if (typeof value !== 'string') return 'a device name must be a string'
  // No character takes less than a byte: of something huge only the length is looked at.
  if (value.length > maxDeviceBytes || utf8Length(value) > maxDeviceBytes)
    return `a device name has at most ${maxDeviceBytes} bytes`
  return unfit.test(value)
    ? 'a device name must not contain control characters or unpaired surrogates'
    : undefined
}

/** @param device empty: the user has not named one */
export function recipientOf(username: string, device = ''): string {
  return device === '' && !username.includes(separator) ? username : `${username}${separator}${device}`
}

export function userOfRecipient(recipient: string): string {
  const end = recipient.lastIndexOf(separator)
  return end === -1 ? recipient : recipient.slice(0, end)
}

/** Whether it is a device with a name. */
export function isDevice(recipient: string): boolean {
  const end = recipient.lastIndexOf(separator)
  return end !== -1 && end < recipient.length - separator.length
}
