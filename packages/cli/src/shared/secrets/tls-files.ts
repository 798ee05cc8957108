/** Reads the files of the TLS flags. */
import { readFileSync } from 'node:fs'
import { asClient, contextOf, type TlsIdentity } from '@jwp/lines'
import { CliFailure } from '../failure/cli-failure.js'
import { readPrivateFile } from './secret-file.js'

export interface TlsFiles {
  readonly cert: string | undefined
  readonly key: string | undefined
  readonly ca: string | undefined
}

export const tlsAdvice = 'see docs/operate/security.md for how to create the three files'

const pemAdvice = 'pass PEM files as --tls-cert, --tls-key and --tls-ca; see docs/operate/security.md'

/** Forbidden mode bits for a key. Group access is allowed, because systems use it to share keys with services. */
const everybodyMayReadOrWrite = 0o007

/**
 * Returns undefined if TLS is not configured.
 * @throws CliFailure if a file cannot be read, or the key is accessible to all users
 */
export function tlsIdentityFrom({ cert, key, ca }: TlsFiles): TlsIdentity | undefined {
  if (cert === undefined || key === undefined || ca === undefined) return undefined
  const identity = { cert: readPem(cert), key: readPem(key, { isKey: true }), ca: readPem(ca) }
  try {
    contextOf(identity)
  } catch (error) {
    throw CliFailure.usage(
      `invalid TLS files ${cert}, ${key} and ${ca}: ${(error as Error).message}`,
      tlsAdvice,
    )
  }
  return identity
}

/**
 * Returns undefined without a public certificate.
 * @throws CliFailure if a file cannot be read, or the key is accessible to all users or belongs to another certificate
 */
export function publicIdentityFrom({ cert, key }: Omit<TlsFiles, 'ca'>): Omit<TlsIdentity, 'ca'> | undefined {
  if (cert === undefined || key === undefined) return undefined
  const advice =
    'pass PEM files: the certificate followed by its chain as --public-cert, and its unencrypted key as --public-key'
  const identity = { cert: readPem(cert, { advice }), key: readPem(key, { isKey: true, advice }) }
  try {
    asClient(identity)
  } catch (error) {
    throw CliFailure.usage(`invalid TLS files ${cert} and ${key}: ${(error as Error).message}`, advice)
  }
  return identity
}

/** @throws CliFailure */
export function readPem(path: string, { isKey = false, advice = pemAdvice } = {}): Buffer {
  return readPrivateFile(path, (file) => readFileSync(file), {
    forbidden: isKey ? everybodyMayReadOrWrite : 0,
    exposed: `the key file ${path} is accessible to all users`,
    unreadable: (why) => CliFailure.usage(`cannot read ${path}: ${why}`, advice),
  })
}
