/** MQTT encodes the Message Expiry Interval in four bytes. */
const maxExpirySeconds = 2 ** 32 - 1

/** Undefined: the value is a valid expiry. Otherwise the text completes a sentence that starts with the option's name. */
export const whyNoExpiry = (seconds: unknown): string | undefined =>
  typeof seconds === 'number' && Number.isInteger(seconds) && seconds >= 1 && seconds <= maxExpirySeconds
    ? undefined
    : `must be a whole number of seconds from 1 to ${maxExpirySeconds}`
