/** Advice for each way in which a status request can fail. */
import { NoStatus } from '@jwp/server/internal'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { exitCodes } from '../../shared/failure/exit-codes.js'

const advice: Readonly<Record<NoStatus['why'], string>> = {
  secret: "pass that server's secret (its -ms) with -s or JWP_PARENT_SECRET",
  tls: "pass the cluster's --tls-cert, --tls-key and --tls-ca",
  version: 'use the same JWP version as that server',
  'no-tls': 'omit --tls-cert, --tls-key and --tls-ca if the cluster does not use TLS',
  untrusted: "pass the cluster's CA as --tls-ca, and a certificate signed by it as --tls-cert and --tls-key",
  unreachable: 'jwp tree <host:port> with the address of a running server',
}

const isRefusal: readonly NoStatus['why'][] = ['secret', 'tls', 'version']

export function failureOf(failure: unknown): unknown {
  if (!(failure instanceof NoStatus)) return failure
  const { why, message } = failure
  return new CliFailure(message, {
    advice: advice[why],
    exitCode: isRefusal.includes(why) ? exitCodes.refused : exitCodes.unreachable,
  })
}
