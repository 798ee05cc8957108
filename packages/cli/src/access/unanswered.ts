/** Why an operator has got no answer, in words, and whether a change may have been made all the same. */
import { tlsFailureInfo } from '@jwp/lines'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'

export class Silence extends Error {
  constructor(forMs: number) {
    super(`the server has said nothing for ${forMs / 1_000} s`)
  }
}

export function unanswered(
  { host, port }: { readonly host: string; readonly port: number },
  cause: NodeJS.ErrnoException,
  { mayHaveChanged }: { readonly mayHaveChanged: boolean },
): CliFailure {
  if (cause instanceof CliFailure) return cause
  const failure = (message: string, advice: string): CliFailure =>
    new CliFailure(message, { advice, exitCode: exitCodes.unreachable, cause })
  const ofTls = tlsFailureInfo(cause.code ?? '', cause.message)
  if (ofTls !== undefined)
    return failure(
      `TLS cannot be spoken with ${host}:${port}: ${ofTls}`,
      '--tls-ca with the CA of that network; no --tls flags if its servers have none',
    )
  const why = cause.code === 'ECONNREFUSED' ? 'nothing listens there' : cause.message
  const what = `no server answers at ${host}:${port}: ${why}`
  return mayHaveChanged
    ? failure(`${what}. What was asked may still happen`, 'another server (-rp), to see whether it has')
    : failure(what, 'jwp tree, to see where servers are')
}
