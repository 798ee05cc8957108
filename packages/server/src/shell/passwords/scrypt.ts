/** The stored form of a chosen password: scrypt with Node's defaults (N = 16,384, r = 8, p = 1), on libuv's thread pool. */
import { scrypt, timingSafeEqual } from 'node:crypto'
import { fastVerifierOf, isFastSalt } from '../../core/broker/accounts/fast-hash.js'
import { nodePlatform } from '../common/platform.js'

const verifierBytes = 32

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
