/** The source address and TLS identity with which a server dials other servers and clocks. */
import { isIP } from 'node:net'
import { asServer, type DialIdentity } from '@jwp/lines'
import { CannotStart, type ServerProcessOptions } from '../options/server-process-options.js'

/** @throws CannotStart if the certificate or key is invalid, or they do not match */
export function dialIdentityOf(options: ServerProcessOptions): DialIdentity {
  const from = sourceOf(options)
  if (options.tls === undefined) return { from }
  try {
    return { from, tls: asServer(options.tls) }
  } catch (error) {
    throw new CannotStart('tls', `invalid TLS files: ${(error as Error).message}`)
  }
}

/** A server that listens on one address of this machine also connects to others from that address. */
export function sourceOf({ bindHost }: ServerProcessOptions): string | undefined {
  const isOneAddress = bindHost !== undefined && isIP(bindHost) !== 0 && !['0.0.0.0', '::'].includes(bindHost)
  return isOneAddress ? bindHost : undefined
}
