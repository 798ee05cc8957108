/** Requests to the routes that answer for the whole cluster. */
import { visibleText } from '@jwp/protocol'
import type { ClusterAnswer } from '@jwp/protocol/internal'
import { RequestRejected } from '../access/operator-answer.js'
import { CliFailure } from '../failure/cli-failure.js'

export type Parameters = Readonly<Record<string, string | number | undefined>>

/** Leaves out the parameters that are undefined. */
export function withQuery(path: string, parameters: Parameters): string {
  const query = new URLSearchParams()
  for (const [name, value] of Object.entries(parameters))
    if (value !== undefined) query.set(name, String(value))
  return `${path}?${query.toString()}`
}

/** The server validates filters and cursors, so its status 400 is an error in the command line. */
export const asUsageError = (failure: unknown, command: string): unknown =>
  failure instanceof RequestRejected && failure.status === 400
    ? CliFailure.usage(failure.message, `${command} --help`)
    : failure

export function warnOfUnanswered({ unanswered }: ClusterAnswer): void {
  for (const { server, reason } of unanswered) {
    const warning = `${server} did not answer (${reason}): its connections are not included`
    process.stderr.write(`warning: ${visibleText(warning)}\n`)
  }
}
