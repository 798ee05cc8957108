/** TLS in a cluster: which side presents a certificate, and how it is verified. */
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { createSecureContext, type ConnectionOptions, type SecureContext } from 'node:tls'

/** PEM, as text or bytes. */
type Pem = string | Buffer

/** The TLS identity of a server or clock, used for both incoming and outgoing connections. */
export interface TlsIdentity {
  /** The process's certificate, followed by any intermediate CAs. */
  readonly cert: Pem
  readonly key: Pem
  /** The CA that signs the certificates of this cluster's servers, and no others. */
  readonly ca: Pem
}

/** How to dial with TLS. */
export interface DialTls {
  readonly context: SecureContext
  /** The certificate must name the host that was dialled, and not only be signed by the CA. */
  readonly checksHost: boolean
}

export interface ClientTls {
  /** The CA of the servers' certificates, or a list of CAs (default: Node's default CAs). */
  readonly ca?: Pem | Pem[] | undefined
  /** A client certificate to log in with, followed by any intermediate CAs. Needs `key`. */
  readonly cert?: Pem | undefined
  readonly key?: Pem | undefined
}

/** @throws Error if the certificate or key is invalid, or they do not match */
export const contextOf = (identity: TlsIdentity): SecureContext => checkedContext(identity)

function checkedContext(tls: ClientTls): SecureContext {
  const context = createSecureContext({ ...tls })
  const { cert, key } = tls
  // OpenSSL compares a key only with a certificate of the same algorithm. With any other, every handshake would fail.
  if (cert && key && !new X509Certificate(cert).checkPrivateKey(createPrivateKey(key)))
    throw new Error('the key is of another type than the certificate, and so does not belong to it')
  return context
}

/**
 * Between servers, only the CA's signature is checked, not the host name. A server is dialled at addresses that its
 * peers observed (a forwarded port, another machine's `localhost`), which no certificate can list in advance.
 */
export const asServer = (identity: TlsIdentity): DialTls => ({
  context: contextOf(identity),
  checksHost: false,
})

/** A client identifies servers by host name, so the certificate must match it. @throws Error for invalid PEM. */
export function asClient({ ca, cert, key }: ClientTls): DialTls {
  // Validate the CA here: OpenSSL reads text without a certificate as an empty list, and then trusts nothing.
  for (const each of [ca ?? []].flat()) void new X509Certificate(each)
  return { context: checkedContext({ ca, cert, key }), checksHost: true }
}

/** Warn this long before a certificate expires: two weeks. */
const expiryWarningMs = 14 * 86_400_000

/** The extended key usage that a certificate needs on outgoing connections. */
const clientAuth = '1.3.6.1.5.5.7.3.2'

/** A warning if the certificate has expired, cannot be used for links or expires soon, otherwise undefined. */
export function certificateWarning({ cert }: TlsIdentity, unixMs: number): string | undefined {
  const { validTo, keyUsage } = new X509Certificate(cert)
  const leftMs = Date.parse(validTo) - unixMs
  if (leftMs <= 0) return `the local certificate has expired (${validTo}): servers and clients will reject it`
  // Node's `keyUsage` is the extended key usage, and is undefined if the certificate does not restrict it.
  if ((keyUsage as string[] | undefined)?.includes(clientAuth) === false)
    return "the local certificate does not allow clientAuth, so servers and clocks will reject its links: pass a public CA's certificate as --public-cert, and a private CA's as --tls-cert"
  return leftMs < expiryWarningMs ? `the local certificate expires soon (${validTo})` : undefined
}

/**
 * Why the cluster's other servers would reject this certificate, or undefined if no problem is detectable locally. Used
 * to check a new certificate before it replaces a working one.
 */
export function whyUntrusted({ cert, ca }: TlsIdentity, unixMs: number): string | undefined {
  const [ours, ...between] = certificatesIn(cert)
  if (ours === undefined) return 'it contains no certificate'
  if (Date.parse(ours.validTo) <= unixMs) return `it has expired (${ours.validTo})`
  if (Date.parse(ours.validFrom) > unixMs) return `it is not valid yet (${ours.validFrom})`
  const trusted = certificatesIn(ca)
  let at: X509Certificate | undefined = ours
  while (at !== undefined) {
    const signed: X509Certificate = at
    if (trusted.some((signer) => isSignedBy(signed, signer))) return undefined
    // Use each intermediate once, so that a cyclic chain terminates.
    const next = between.findIndex((signer) => isSignedBy(signed, signer))
    at = next === -1 ? undefined : between.splice(next, 1)[0]
  }
  return "it is not signed by the cluster's CA"
}

export const isSignedBy = (signed: X509Certificate, signer: X509Certificate): boolean =>
  signed.checkIssued(signer) && signed.verify(signer.publicKey)

/** Parses all certificates in PEM text, ignoring line breaks and indentation. @throws Error if one is damaged */
export function certificatesIn(pem: Pem): X509Certificate[] {
  const blocks = String(pem).matchAll(/-----BEGIN CERTIFICATE-----([^-]+)-----END CERTIFICATE-----/g)
  return [...blocks].map(([, base64]) => new X509Certificate(Buffer.from(base64!, 'base64')))
}

/** Options for `tls.connect`. */
export function tlsOptionsOf({ context, checksHost }: DialTls): ConnectionOptions {
  return {
    secureContext: context,
    rejectUnauthorized: true,
    ...(checksHost ? {} : { checkServerIdentity: () => undefined }),
  }
}

const unknownCaCodes = [
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'CERT_SIGNATURE_FAILURE',
]

/** Why a TLS connection failed. `handshake` is a protocol error, as when the peer does not use TLS at all. */
export type TlsFailure = 'handshake' | 'unknown-ca'

/** @param code of a Node error */
export function tlsFailureOf(code: string): TlsFailure | undefined {
  if (unknownCaCodes.includes(code)) return 'unknown-ca'
  return code.startsWith('ERR_SSL_') || code === 'EPROTO' ? 'handshake' : undefined
}

/** A human-readable reason for a failed handshake, or undefined if the error is not about TLS. */
export function tlsFailureInfo(code: string, message: string): string | undefined {
  switch (code) {
    case 'CERT_HAS_EXPIRED':
      return 'its certificate has expired'
    case 'CERT_NOT_YET_VALID':
      return 'its certificate is not valid yet'
    case 'ERR_TLS_CERT_ALTNAME_INVALID':
      return `its certificate is for another host${namesIn(message)}`
    default:
      break
  }
  if (tlsFailureOf(code) === 'unknown-ca') return 'its certificate is signed by no CA that this side trusts'
  if (tlsFailureOf(code) === 'handshake') return `the TLS handshake failed (${reasonIn(message)})`
  if (code.startsWith('CERT_') || code.startsWith('UNABLE_TO_') || code === 'INVALID_PURPOSE')
    return `its certificate is invalid (${reasonIn(message)})`
  return undefined
}

/** The length limit for the host names quoted in an error message. */
const maxNameCharacters = 200

/** Extracts the names from `… is not in the cert's altnames: DNS:alpha.lan, DNS:beta.lan`. */
function namesIn(message: string): string {
  const names = /is not (?:in the cert's (?:altnames|list)|cert's CN): (.+)$/s.exec(message)?.[1]
  return names === undefined ? '' : `: ${names.slice(0, maxNameCharacters)}`
}

/** Extracts the reason from `error:0A00042E:SSL routines:ssl3_read_bytes:tlsv1 alert protocol version:../deps/…`. */
const reasonIn = (message: string): string => /:SSL routines:[^:]*:([^:]+)/.exec(message)?.[1] ?? message
