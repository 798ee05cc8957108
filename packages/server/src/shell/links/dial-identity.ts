/** The source address and credentials with which a server dials other servers and clocks. */
import { isIP } from 'node:net'
import { asServer, type DialIdentity } from '@jwp/lines'
import { recordProofText } from '@jwp/protocol/internal'
import { nodePlatform } from '../common/platform.js'
import { CannotStart, type ServerProcessOptions } from '../options/server-process-options.js'

export interface ServerIdentity extends DialIdentity {
  /** What shows a clock without TLS that this server belongs to its cluster. */
  readonly clockProofs?: readonly string[] | undefined
}

/** @throws CannotStart if the certificate or key is invalid, or they do not match */
export function dialIdentityOf(options: ServerProcessOptions): ServerIdentity {
  const from = sourceOf(options)
  if (options.tls === undefined) return { from, clockProofs: clockProofsOf(options) }
  try {
    return { from, tls: asServer(options.tls) }
  } catch (error) {
    throw new CannotStart('tls', `invalid TLS files: ${(error as Error).message}`)
  }
}

/** The parent's secret counts too, since servers with secrets of their own may have only the first one's in common. */
function clockProofsOf({ secret, remote }: ServerProcessOptions): string[] | undefined {
  const secrets = [secret, remote?.secret].filter((each) => each !== undefined)
  return secrets.length === 0
    ? undefined
    : secrets.map((each) => nodePlatform.sha256Hex(recordProofText(each)))
}

/** A server that listens on one address of this machine also connects to others from that address. */
export function sourceOf({ bindHost }: ServerProcessOptions): string | undefined {
  const isOneAddress = bindHost !== undefined && isIP(bindHost) !== 0 && !['0.0.0.0', '::'].includes(bindHost)
  return isOneAddress ? bindHost : undefined
}
