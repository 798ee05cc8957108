/** Password hashes in the simulator: a cheap stand-in for scrypt, and the real fast hash for random passwords. */

export const isFastSalt = (salt: string): boolean => /^01[\da-f]{32}$/.test(salt)

export const verifierOf = (sha256Hex: (text: string) => string, salt: string, secret: string): string =>
  sha256Hex(isFastSalt(salt) ? JSON.stringify(['jwp password', salt, secret]) : `${salt} ${secret}`)
