/** Lists the address and operator credentials of every server in a cluster. */
import { isLoopbackHost } from '@jwp/protocol'
import type { ListedServer } from '@jwp/server'
import { CliFailure } from '../failure/cli-failure.js'
import { parseEndpoint } from '../options/parse-endpoint.js'
import { askAsOperator, operatorTarget, type TargetOptions, type OperatorTarget } from './ask-as-operator.js'
import { operatorAnswer } from './operator-answer.js'

export interface NamedTarget {
  readonly name: string
  /** How to reach the server, or a failure that explains why this machine cannot. */
  readonly place: OperatorTarget | CliFailure
}

/**
 * @param first the server to ask for the list
 * @throws CliFailure if that server does not answer
 */
export async function allTargets(
  first: OperatorTarget,
  asked: TargetOptions,
  signal?: AbortSignal,
): Promise<NamedTarget[]> {
  const response = await askAsOperator(first, '/servers', undefined, { signal })
  const { servers } = operatorAnswer(response, 'GET /servers', 'jwp tree')
  return (servers as readonly ListedServer[]).map(({ name, place }) => ({
    name,
    place: targetOf(place, first, asked),
  }))
}

function targetOf(place: string, first: OperatorTarget, asked: TargetOptions): OperatorTarget | CliFailure {
  const { hostname, port } = parseEndpoint(place)
  // A loopback address in a remote server's answer refers to that server's machine.
  const host = isLoopbackHost(hostname) && !isLoopbackHost(first.host) ? first.host : hostname
  try {
    return operatorTarget({ ...asked, host, port }, '')
  } catch (error) {
    if (error instanceof CliFailure) return error
    throw error
  }
}
