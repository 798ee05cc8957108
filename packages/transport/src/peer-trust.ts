/**
 * Classifies a TLS peer by its certificate: a member of the cluster, a user, or neither. OpenSSL validates the chain
 * against the cluster's CAs and the client CAs together, but does not report which one matched. So this module follows
 * the signatures itself.
 */
import { X509Certificate } from 'node:crypto'
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls'
import { certificatesIn, isSignedBy, type PeerCertificate, type TlsIdentity } from '@jwp/lines'

export interface Peer {
  /** Why the peer is not a server or tool of this cluster; undefined if it is one. */
  readonly flaw: string | undefined
  /** The certificate's identity, for a client login. */
  readonly certificate: PeerCertificate | undefined
}

const maxChainLength = 10
const notOfCluster = "your certificate is not signed by the cluster's CA"
const notOfClients = "your certificate is not signed by the server's --client-ca"

export class PeerTrust {
  /** All CAs, for OpenSSL. */
  readonly ca: (string | Buffer)[]
  readonly #clusterCa: readonly X509Certificate[]
  readonly #clientCa: readonly X509Certificate[] | undefined

  constructor({ ca }: TlsIdentity, clientCa: readonly X509Certificate[] | undefined) {
    this.ca = [ca, ...(clientCa ?? []).map(String)].flat()
    this.#clusterCa = clientCa === undefined ? [] : certificatesIn(ca)
    this.#clientCa = clientCa
  }

  /** Call when the handshake ends: a renegotiation may replace the certificate. */
  classify(socket: TLSSocket): Peer {
    const leaf = socket.getPeerCertificate(true) as Partial<DetailedPeerCertificate> | null
    if (leaf?.raw === undefined) {
      const flaw = "a certificate from the cluster's CA is required (--tls-cert, --tls-key)"
      return { flaw, certificate: undefined }
    }
    const flaw = verificationErrorOf(socket, notOfCluster)
    const claimedName = commonNameOf(leaf)
    const noUser = (why: string, isForLogin: boolean): PeerCertificate => ({
      flaw: why,
      isForLogin,
      claimedName,
    })
    if (this.#clientCa === undefined)
      return { flaw, certificate: noUser('this server accepts no client certificates (--client-ca)', false) }
    if (flaw !== undefined)
      return { flaw, certificate: noUser(verificationErrorOf(socket, notOfClients)!, true) }
    const chain = chainOf(leaf as DetailedPeerCertificate)
    if (leadsTo(chain, this.#clientCa))
      return {
        flaw: notOfCluster,
        certificate:
          claimedName === undefined
            ? noUser('your certificate must have exactly one common name', true)
            : { name: claimedName, expiresUnixMs: expiryOf(chain, this.#clientCa) },
      }
    const isMember = leadsTo(chain, this.#clusterCa)
    return { flaw: isMember ? undefined : notOfCluster, certificate: noUser(notOfClients, !isMember) }
  }
}

function commonNameOf({ subject }: Partial<DetailedPeerCertificate>): string | undefined {
  // Node gives several common names as an array.
  const name: unknown = (subject as { CN?: unknown } | undefined)?.CN
  return typeof name === 'string' && name !== '' ? name : undefined
}

/**
 * The earliest expiry in the chain from the leaf certificate to its root CA. If a CA has several certificates for one
 * key, the one that expires last is used.
 */
function expiryOf(chain: readonly X509Certificate[], authorities: readonly X509Certificate[]): number {
  const endOf = ({ validTo }: X509Certificate): number => Date.parse(validTo)
  const issuers = [...chain.slice(1), ...authorities].sort((a, b) => endOf(b) - endOf(a))
  const path = chain.slice(0, 1)
  for (;;) {
    const issuer = issuers.find((each) => isSignedBy(path.at(-1)!, each))
    if (issuer === undefined || path.includes(issuer)) return Math.min(...path.map(endOf))
    path.push(issuer)
  }
}

/**
 * The peer's certificate chain, up to the first issuer that is not a CA or whose signature does not verify. The check
 * is needed because Node builds the chain from issuer names alone.
 */
function chainOf(leaf: DetailedPeerCertificate): X509Certificate[] {
  const chain = [new X509Certificate(leaf.raw)]
  for (let at = leaf; chain.length < maxChainLength; at = at.issuerCertificate) {
    const next = at.issuerCertificate as DetailedPeerCertificate | undefined
    if (next === undefined || next === at) break
    const issuer = new X509Certificate(next.raw)
    if (!issuer.ca || !isSignedBy(chain.at(-1)!, issuer)) break
    chain.push(issuer)
  }
  return chain
}

const leadsTo = (chain: readonly X509Certificate[], authorities: readonly X509Certificate[]): boolean =>
  chain.some((signed) =>
    authorities.some((signer) => signed.raw.equals(signer.raw) || isSignedBy(signed, signer)),
  )

/** Why OpenSSL has rejected the chain, or undefined if it has accepted it. */
function verificationErrorOf(socket: TLSSocket, unknownCa: string): string | undefined {
  if (socket.authorized) return undefined
  // Node types `authorizationError` as an Error, but it holds the error code.
  switch (String(socket.authorizationError)) {
    case 'UNABLE_TO_GET_ISSUER_CERT':
    case 'UNABLE_TO_VERIFY_LEAF_SIGNATURE':
    case 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY':
    case 'DEPTH_ZERO_SELF_SIGNED_CERT':
    case 'SELF_SIGNED_CERT_IN_CHAIN':
    case 'CERT_SIGNATURE_FAILURE':
      return unknownCa
    case 'CERT_HAS_EXPIRED':
      return Date.parse(socket.getPeerCertificate().valid_to) > Date.now()
        ? 'a CA of your certificate has expired'
        : 'your certificate has expired'
    case 'CERT_NOT_YET_VALID':
      return 'your certificate is not valid yet'
    case 'INVALID_PURPOSE':
      return 'your certificate is invalid (INVALID_PURPOSE): it must allow clientAuth, which those of public CAs do not'
    default:
      return `your certificate is invalid (${String(socket.authorizationError)})`
  }
}
