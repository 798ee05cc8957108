/** The stored form of a chosen password: scrypt with Node's defaults (N = 16,384, r = 8, p = 1), on libuv's thread pool. */
import { pbkdf2Sync, scrypt, timingSafeEqual } from 'node:crypto'
import { fastVerifierOf, isFastSalt } from '../../core/broker/accounts/fast-hash.js'
import { nodePlatform } from '../common/platform.js'

const verifierBytes = 32
const releasedTicketBytes = 1_024

/** @param salt in hex. That of a random password selects the fast hash instead. */
export function verifierOf(password: string, salt: string): Promise<Buffer> {
  if (isFastSalt(salt))
    return Promise.resolve(Buffer.from(fastVerifierOf(nodePlatform, password, salt), 'hex'))
  return new Promise((resolve, reject) => {
    scrypt(password, Buffer.from(salt, 'hex'), verifierBytes, (error, verifier) =>
      error === null ? resolve(verifier) : reject(error),
    )
  })
}

/** @param stored in hex */
export function isSameVerifier(actual: Buffer, stored: string): boolean {
  const expected = Buffer.from(stored, 'hex')
  return expected.length === actual.length && timingSafeEqual(expected, actual)
}

/**
 * Checks a login ticket issued by release 2d5258b8. Such a ticket is the input of scrypt's last step (PBKDF2), so only
 * that cheap step is needed to verify the password. During a rolling upgrade, this saves a full hash for every user who
 * reconnects.
 */
export function isReleasedTicket(ticket: string | undefined, password: string, stored: string): boolean {
  const bytes = Buffer.from(ticket ?? '', 'base64')
  if (bytes.length !== releasedTicketBytes) return false
  return isSameVerifier(pbkdf2Sync(password, bytes, 1, verifierBytes, 'sha256'), stored)
}
