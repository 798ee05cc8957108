/** Describes why an operator request got no response, and whether it may still have taken effect. */
import { tlsFailureInfo } from '@jwp/lines'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'

export class ResponseTimeout extends Error {
  constructor(forMs: number) {
    super(`the server timed out after ${forMs / 1_000} s`)
  }
}

/** A request for a change got no response. */
export class OutcomeUnknown extends CliFailure {
  /** @param what the failure, without the warning */
  constructor(
    readonly what: string,
    cause: unknown,
  ) {
    super(`${what}. The request may still take effect`, {
      advice: 'check the result on another server (-rp)',
      exitCode: exitCodes.unreachable,
      cause,
    })
  }
}

export function unanswered(
  { host, port }: { readonly host: string; readonly port: number },
  cause: NodeJS.ErrnoException,
  { mayHaveChanged }: { readonly mayHaveChanged: boolean },
): CliFailure {
  if (cause instanceof CliFailure) return cause
  const failure = (message: string, advice: string): CliFailure =>
    CliFailure.unreachable(message, advice, cause)
  const ofTls = tlsFailureInfo(cause.code ?? '', cause.message)
  if (ofTls !== undefined)
    return failure(
      `TLS handshake with ${host}:${port} failed: ${ofTls}`,
      cause.code === 'ERR_TLS_CERT_ALTNAME_INVALID'
        ? 'pass one of these names as -rh'
        : "pass the cluster's CA as --tls-ca, or only --tls for a public certificate; omit both without TLS",
    )
  const why = cause.code === 'ECONNREFUSED' ? 'connection refused' : cause.message
  const what = `cannot reach a server at ${host}:${port}: ${why}`
  return mayHaveChanged
    ? new OutcomeUnknown(what, cause)
    : failure(what, 'check that the server runs, or give another one with -rh and -rp')
}
