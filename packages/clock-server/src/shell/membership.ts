/** Decides whether a link is from a server of the cluster. No other may get timestamps, or read or write the record. */
import { createHash } from 'node:crypto'
import { isLoopbackHost, list, maybe, text } from '@jwp/protocol'
import { recordProofText } from '@jwp/protocol/internal'
import { isSameText } from '@jwp/transport'

/** The hash of `recordProofText` for a server's own secret, and for its parent's. */
const proofsShape = maybe(list(text(64), 2))

export interface MembershipOptions {
  /** With TLS, every link has presented a certificate from the cluster's CA. */
  readonly hasTls: boolean
  readonly secret: string | undefined
}

/**
 * Why the link is refused, or undefined if it is admitted.
 * @param request the link's first request, as it arrived
 * @throws MalformedMessage
 */
export function whyNoMember(
  { hasTls, secret }: MembershipOptions,
  remoteHost: string,
  request: unknown,
): string | undefined {
  if (hasTls || isLoopbackHost(remoteHost)) return undefined
  if (secret === undefined)
    return "a server that connects over a network must prove that it belongs to the cluster: start the clock with the servers' secret (JWP_SECRET), or use TLS"
  const proofs = proofsShape((request as { proofs?: unknown } | null | undefined)?.proofs, 'proofs')
  if (proofs === undefined)
    return "the server has shown no secret: start it with the clock's secret (JWP_SECRET), and upgrade it if it is older than 0.5.0"
  const expected = createHash('sha256').update(recordProofText(secret)).digest('hex')
  if (proofs.some((proof) => isSameText(proof, expected))) return undefined
  return "the server's secret is not the clock's: give the clock and all servers the same JWP_SECRET"
}
