/** The TLS settings of an operator's command: a member's of the cluster, or an ordinary client's. */
import { asClient, asServer, type ClientTls, type DialTls, type TlsIdentity } from '@jwp/lines'
import { CliFailure } from '../failure/cli-failure.js'
import { readPem, tlsAdvice, tlsIdentityFrom, type TlsFiles } from './tls-files.js'

export type OperatorTls = TlsIdentity | ClientTls

export const isClusterIdentity = (tls: OperatorTls): tls is TlsIdentity =>
  tls.cert !== undefined && tls.key !== undefined && tls.ca !== undefined

const dialTls = new WeakMap<OperatorTls, DialTls>()

/** Without a certificate of its own, a command also verifies the host name, since the CA may be a public one. */
export function dialTlsOf(tls: OperatorTls): DialTls {
  if (!dialTls.has(tls)) dialTls.set(tls, isClusterIdentity(tls) ? asServer(tls) : asClient(tls))
  return dialTls.get(tls)!
}

/**
 * Returns undefined if no TLS flag is given.
 * @throws CliFailure if a file cannot be used
 */
export function operatorTlsFrom(files: TlsFiles & { readonly isOn: boolean }): OperatorTls | undefined {
  const identity = tlsIdentityFrom(files)
  if (identity !== undefined) return identity
  const { cert, key, ca, isOn } = files
  if (!isOn && cert === undefined && ca === undefined) return undefined
  const tls = {
    ...(ca !== undefined && { ca: readPem(ca) }),
    ...(cert !== undefined && { cert: readPem(cert), key: readPem(key!, { isKey: true }) }),
  }
  try {
    dialTlsOf(tls)
  } catch (error) {
    throw CliFailure.usage(`invalid TLS file ${ca ?? cert}: ${(error as Error).message}`, tlsAdvice)
  }
  return tls
}
