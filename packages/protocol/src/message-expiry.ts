/** MQTT encodes the Message Expiry Interval in four bytes. */
const maxExpirySeconds = 2 ** 32 - 1

/**
 * Returns undefined for a valid expiry, or else an error text that continues a sentence starting with the option's
 * name.
 */
export const whyNoExpiry = (seconds: unknown): string | undefined =>
  typeof seconds === 'number' && Number.isInteger(seconds) && seconds >= 1 && seconds <= maxExpirySeconds
    ? undefined
    : `must be a whole number of seconds from 1 to ${maxExpirySeconds}`
