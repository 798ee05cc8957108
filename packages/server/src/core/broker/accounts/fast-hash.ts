/**
 * The stored form of a random password: one salted SHA-256. A slow hash adds nothing to 128
 * random bits. The salt tells the two kinds apart, because it is all that a lookup at another server gets.
 */
import type { Platform } from '@jwp/protocol'

/** A salt for scrypt is 16 random bytes. A salt for the fast hash has this byte before them. */
const marker = '01'
const saltDigits = 34

/** @param random 16 random bytes, in hex */
export const fastSaltOf = (random: string): string => marker + random

export const isFastSalt = (salt: string): boolean => salt.length === saltDigits && salt.startsWith(marker)

export const fastVerifierOf = (platform: Pick<Platform, 'sha256Hex'>, secret: string, salt: string): string =>
  platform.sha256Hex(JSON.stringify(['jwp password', salt, secret]))
