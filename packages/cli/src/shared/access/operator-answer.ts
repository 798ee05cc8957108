/** Parses the responses of operator routes, and converts refusals into CLI failures. */
import type { IncomingMessage } from 'node:http'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'
import { printWarning } from '../terminal/print.js'
import {
  askAsOperator,
  operatorTarget,
  requestAsOperator,
  readResponse,
  type TargetOptions,
  type OperatorTarget,
  type OperatorResponse,
} from './ask-as-operator.js'

/** A client for the server that a command's flags select. The server is looked up at the first request. */
export class OperatorClient {
  readonly #options: TargetOptions
  readonly #hints: { readonly command: string; readonly advice?: string; readonly shortest?: string }
  #target: OperatorTarget | undefined
  #hasWarned = false

  constructor(asked: TargetOptions, hints: { command: string; advice?: string; shortest?: string }) {
    this.#options = asked
    this.#hints = hints
  }

  get place(): OperatorTarget {
    const { command, shortest = command } = this.#hints
    return (this.#target ??= operatorTarget(this.#options, `${shortest} -rh <host> -rp <port>`))
  }

  /** GET, or POST with a change. A committed change is answered with its log index. @throws CliFailure */
  async ask<Answer = { index: number }>(path: string, change?: object): Promise<Answer> {
    const { command, advice } = this.#hints
    const answer = operatorAnswer(await askAsOperator(this.place, path, change), command, advice)
    if (Array.isArray(answer['unreached'])) this.#warnOfUnreached(answer['unreached'])
    return answer as Answer
  }

  /** Warns once, since a command may make thousands of changes. */
  #warnOfUnreached(names: readonly unknown[]): void {
    if (this.#hasWarned) return
    this.#hasWarned = true
    printWarning(
      `the change has not reached ${names.join(', ') || 'every server'}: a server that is cut off serves its clients without it until it rejoins; see "jwp tree"`,
    )
  }
}

/**
 * @param command named in the error if the server is too old to support it
 * @param advice hint to show if the request is rejected
 * @throws CliFailure
 */
export function operatorAnswer(
  response: OperatorResponse,
  command: string,
  advice?: string,
): Record<string, unknown> {
  const answer = objectIn(response.text)
  if (response.code === 200 && answer !== undefined) return answer
  throw refusal(response, command, advice)
}

/**
 * Requests a long or endless response, and resolves when its headers arrive.
 * @throws CliFailure
 */
export async function operatorStream(
  place: OperatorTarget,
  path: string,
  command: string,
  { signal, advice }: { readonly signal?: AbortSignal | undefined; readonly advice?: string } = {},
): Promise<IncomingMessage> {
  const response = await requestAsOperator(place, path, { signal })
  if (response.statusCode === 200) return response
  throw refusal(await readResponse(response), command, advice)
}

/** An error from a server that accepted the token. Its answer may hold more than the message. */
export class RequestRejected extends CliFailure {
  constructor(
    readonly status: number,
    readonly answer: Readonly<Record<string, unknown>>,
    advice: string,
  ) {
    super(String(answer['error']), { advice, exitCode: exitCodes.failed })
  }
}

class TokenRefused extends CliFailure {}

/** Whether the server refused the operator token, in which case retrying is pointless. */
export const isRefusal = (failure: unknown): failure is CliFailure => failure instanceof TokenRefused

/** Whether a proxy or a relaying server has failed to reach the server that was to answer. */
const isOutOfReach = (code: number): boolean => code === 502 || code === 504

function refusal(
  { code, text, errorCode }: OperatorResponse,
  command: string,
  advice = `${command} --help`,
): CliFailure {
  const answer = objectIn(text) ?? {}
  const { error } = answer
  if (isOutOfReach(code))
    return CliFailure.unreachable(
      typeof error === 'string' ? error : `the proxy cannot reach a server (HTTP status ${code})`,
      'jwp tree, to see which servers answer',
    )
  if (typeof error === 'string')
    return code === 403
      ? new TokenRefused(error, {
          advice: `pass the server's current token with --operator-token-file${process.env['JWP_OPERATOR_TOKEN'] ? ', and check JWP_OPERATOR_TOKEN, which is set' : ''}`,
          exitCode: exitCodes.refused,
        })
      : new RequestRejected(code, answer, advice)
  if (errorCode === 'tls-required')
    return CliFailure.refused(
      'this server requires TLS',
      "pass the cluster's CA as --tls-ca, or --tls for a public one",
    )
  // This is nginx's page, which has no code.
  if (/plain HTTP request was sent to HTTPS port/.test(text))
    return CliFailure.refused('this proxy requires TLS', 'pass --tls, or its CA as --tls-ca')
  return unsupported(command)
}

/** The answer is not that of a current server. */
export const unsupported = (command: string): CliFailure =>
  CliFailure.unreachable(
    `the server does not support "${command}"`,
    'check that the address is that of a server with JWP 0.4.0 or later',
  )

function objectIn(text: string): Record<string, unknown> | undefined {
  try {
    const value: unknown = JSON.parse(text)
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : undefined
  } catch {
    return undefined
  }
}
