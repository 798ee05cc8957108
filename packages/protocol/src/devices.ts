/**
 * A recipient is the owner of a backlog: a user, or one device of a user. Both are encoded as one string, so that code
 * which tracks a user's log position works for devices too.
 */
import { maxDeviceBytes } from './limits.js'
import { utf8Length } from './utf8-length.js'

/**
 * Separates the username from the device name in a recipient string. Device names cannot contain this character, but
 * usernames can. Such a username is followed by a separator even without a device, so that it is not split.
 */
const separator = '\n'
/** Characters that a terminal cannot show on one line, or that UTF-8 cannot encode. */
const unfit = /[\p{Cc}\p{Cs}]/u

/** An error message if this is not a valid device name, otherwise undefined. */
export function whyNoDevice(value: unknown): string | undefined {
  if (typeof value !== 'string') return 'a device name must be a string'
  // Each character takes at least one byte, so a huge string is rejected by its length alone.
  if (value.length > maxDeviceBytes || utf8Length(value) > maxDeviceBytes)
    return `a device name has at most ${maxDeviceBytes} bytes`
  return unfit.test(value)
    ? 'a device name must not contain control characters or unpaired surrogates'
    : undefined
}

/** @param device empty for the user's unnamed device */
export function recipientOf(username: string, device = ''): string {
  return device === '' && !username.includes(separator) ? username : `${username}${separator}${device}`
}

export function userOfRecipient(recipient: string): string {
  const end = recipient.lastIndexOf(separator)
  return end === -1 ? recipient : recipient.slice(0, end)
}

/** Whether the recipient is a named device. */
export function isDevice(recipient: string): boolean {
  const end = recipient.lastIndexOf(separator)
  return end !== -1 && end < recipient.length - separator.length
}
