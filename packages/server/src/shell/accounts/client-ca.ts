/** `--client-ca`: reads the file, and keeps its CAs apart from the cluster's. */
import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js'
import { certificatesIn, isSignedBy, type PeerCertificate, type TlsIdentity } from '@jwp/lines'
import type { ServerInputOf } from '@jwp/server/core'
import { CannotStart, type ServerProcessOptions } from '../options/server-process-options.js'

/** Loads the client CAs, or returns undefined if client certificates are not accepted. @throws CannotStart */
export function openClientCa({
  clientCa,
  tls,
}: ServerProcessOptions): readonly X509Certificate[] | undefined {
  if (clientCa === undefined) return undefined
  if (tls === undefined)
    throw new CannotStart('bad-option', '--client-ca requires --tls-cert, --tls-key and --tls-ca')
  try {
    const authorities = authoritiesIn(readFileSync(clientCa))
    checkSeparate(authorities, tls)
    return authorities
  } catch (error) {
    throw new CannotStart('bad-option', `invalid --client-ca ${clientCa}: ${(error as Error).message}`)
  }
}

/** PEM in UTF-8 or UTF-16, or one certificate in DER. @throws Error that says what is wrong */
export function authoritiesIn(file: Buffer): X509Certificate[] {
  const text = legacyHookDecode(file)
  const count = text.split('-BEGIN CERTIFICATE-').length - 1
  let authorities: X509Certificate[]
  try {
    authorities = count === 0 ? [new X509Certificate(file)] : certificatesIn(text)
  } catch {
    throw new Error(count === 0 ? 'it contains no certificate' : 'a certificate in it is damaged')
  }
  if (authorities.length < count) throw new Error('a certificate in it is incomplete')
  // Require each chain's root CA. Otherwise a client CA could descend from the cluster's CA unnoticed.
  const orphan = authorities.find(
    (each) => !each.verify(each.publicKey) && !authorities.some((signer) => isSignedBy(each, signer)),
  )
  if (orphan !== undefined)
    throw new Error(`the issuer of ${subjectOf(orphan)} is missing: add the chain up to its root CA`)
  return authorities
}

/**
 * Checks that the client CAs are independent of the cluster's CA, whose certificates are all trusted by clocks and by
 * servers without `--client-ca`.
 * @throws Error if the two have a key in common, or one has signed the other
 */
export function checkSeparate(authorities: readonly X509Certificate[], { ca, cert }: TlsIdentity): void {
  const cluster = [...certificatesIn(ca), ...certificatesIn(cert)]
  const related = authorities.find((client) =>
    cluster.some(
      (own) => own.publicKey.equals(client.publicKey) || isSignedBy(client, own) || isSignedBy(own, client),
    ),
  )
  if (related !== undefined)
    throw new Error(
      `${subjectOf(related)} shares a key or root with --tls-ca, so a client could act as a server: use a separate CA for clients`,
    )
}

/** Converts the certificate for the core, and checks its expiry again: an HTTP connection may have outlived it. */
export function certificateForCore(
  certificate: PeerCertificate | undefined,
  unixMs: number,
): ServerInputOf<'client-opened'>['certificate'] {
  if (certificate === undefined || 'flaw' in certificate) return certificate
  const validMs = certificate.expiresUnixMs - unixMs
  return validMs > 0
    ? { name: certificate.name, validMs }
    : { flaw: 'your certificate has expired', isForLogin: true }
}

const subjectOf = ({ subject = '' }: Partial<X509Certificate>): string =>
  JSON.stringify(subject.replaceAll('\n', ', '))
