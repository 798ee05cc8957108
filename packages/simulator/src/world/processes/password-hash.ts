/** Password hashes in the simulator: a cheap stand-in for scrypt, and the real fast hash for random passwords. */
import type { Platform } from '@jwp/protocol'

export const isFastSalt = (salt: string): boolean => /^01[\da-f]{32}$/.test(salt)

export const verifierOf = (platform: Pick<Platform, 'sha256Hex'>, salt: string, secret: string): string =>
  platform.sha256Hex(isFastSalt(salt) ? JSON.stringify(['jwp password', salt, secret]) : `${salt} ${secret}`)
