/** The certificates that a server has in use: checks them against each other, and replaces them. */
import { X509Certificate } from 'node:crypto'
import { asClient, certificatesIn, certificateWarning, type TlsIdentity } from '@jwp/lines'
import { CertificateExpiry, earliestExpiryUnixMs, type PublicIdentity } from '@jwp/transport/internal'
import { authoritiesIn, checkSeparate, openClientCa } from '../accounts/client-ca.js'
import { CannotStart, type Renewal, type ServerProcessOptions } from '../options/server-process-options.js'

export interface Certificates {
  readonly tls: TlsIdentity
  readonly publicTls: PublicIdentity | undefined
  readonly clientCa: readonly X509Certificate[] | undefined
}

export class ServerCertificates {
  readonly expiry = new CertificateExpiry()
  #current: Certificates | undefined

  /** @throws CannotStart */
  constructor(options: ServerProcessOptions) {
    const { tls, publicTls } = options
    const clientCa = openClientCa(options)
    if (tls === undefined) {
      if (publicTls === undefined) return
      throw new CannotStart('bad-option', '--public-cert requires --tls-cert, --tls-key and --tls-ca')
    }
    try {
      if (publicTls !== undefined) checkPublic(publicTls, tls)
    } catch (error) {
      throw new CannotStart('tls', (error as Error).message)
    }
    this.#adopt({ tls, publicTls, clientCa })
  }

  /** Undefined without TLS. */
  get current(): Certificates | undefined {
    return this.#current
  }

  /** Of the server's own certificates, the one that expires first. */
  get soonest(): TlsIdentity | undefined {
    const { tls, publicTls } = this.#current ?? {}
    if (tls === undefined || publicTls === undefined) return tls
    const endOf = ({ cert }: PublicIdentity): number => Date.parse(new X509Certificate(cert).validTo)
    return endOf(publicTls) < endOf(tls) ? { ...tls, ...publicTls } : tls
  }

  /**
   * @param apply puts the new certificates to use
   * @throws Error if they are invalid; the old ones then stay
   */
  renew(renewal: Renewal, apply: (next: Certificates) => void): void {
    const old = this.#current
    if (old === undefined) return
    const { tls = old.tls, publicTls = old.publicTls } = renewal
    const clientCa = old.clientCa && (renewal.clientCa ? authoritiesIn(renewal.clientCa) : old.clientCa)
    if (clientCa !== undefined) checkSeparate(clientCa, tls)
    if (publicTls) checkPublic(publicTls, tls)
    const next = { tls, publicTls: publicTls ?? undefined, clientCa }
    apply(next)
    this.#adopt(next)
  }

  /** What the log should say about certificates that have just been put to use. */
  warnings({ tls, publicTls }: Pick<Renewal, 'tls' | 'publicTls'>, unixMs: number): string[] {
    return [
      tls && certificateWarning(tls, unixMs),
      publicTls && publicExpiryWarning(publicTls, unixMs),
    ].filter((warning) => typeof warning === 'string')
  }

  #adopt(next: Certificates): void {
    const { tls, publicTls, clientCa } = (this.#current = next)
    this.expiry.set({ tls: tls.cert, public: publicTls?.cert, ca: tls.ca, 'client-ca': clientCa?.join('') })
  }
}

/** @throws Error if the certificate is unusable, or its holder could pass for a server of the cluster */
function checkPublic({ cert, key }: PublicIdentity, tls: TlsIdentity): void {
  let chain: X509Certificate[]
  try {
    asClient({ cert, key })
    chain = certificatesIn(cert)
    if (chain.length === 0 || !key) throw new Error('expected a certificate and its key, in PEM')
  } catch (cause) {
    throw new Error(`invalid --public-cert or --public-key: ${(cause as Error).message}`, { cause })
  }
  try {
    checkSeparate(chain, tls)
  } catch (cause) {
    throw new Error(
      "--public-cert shares a key or a CA with --tls-cert or --tls-ca, so that CA's certificates could pass for servers: use a private CA for --tls-cert and --tls-ca",
      { cause },
    )
  }
}

/** One week, since automatic renewal may wait until a third of a short lifetime is left. */
const publicWarningMs = 7 * 86_400_000

function publicExpiryWarning({ cert }: PublicIdentity, unixMs: number): string | undefined {
  const endUnixMs = earliestExpiryUnixMs(cert)
  if (endUnixMs - unixMs >= publicWarningMs) return undefined
  const end = new Date(endUnixMs).toUTCString()
  return endUnixMs <= unixMs
    ? `the public certificate or one of its CAs has expired (${end}): clients may reject it`
    : `the public certificate expires soon (${end})`
}
