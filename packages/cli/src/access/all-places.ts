/** Lists the address and operator credentials of every server in a cluster. */
import { isLoopbackHost } from '@jwp/protocol'
import type { ListedServer } from '@jwp/server'
import { CliFailure } from '../failure/cli-failure.js'
import { parseEndpoint } from '../options/parse-endpoint.js'
import { askAsOperator, operatorPlace, type AskedPlace, type OperatorPlace } from './ask-as-operator.js'
import { operatorAnswer } from './operator-answer.js'

export interface NamedPlace {
  readonly name: string
  /** How to reach the server, or a failure that explains why this machine cannot. */
  readonly place: OperatorPlace | CliFailure
}

/**
 * @param first the server to ask for the list
 * @throws CliFailure if that server does not answer
 */
export async function allPlaces(
  first: OperatorPlace,
  asked: AskedPlace,
  signal?: AbortSignal,
): Promise<NamedPlace[]> {
  const said = await askAsOperator(first, '/servers', undefined, { signal })
  const { servers } = operatorAnswer(said, 'GET /servers', 'jwp tree')
  return (servers as readonly ListedServer[]).map(({ name, place }) => ({
    name,
    place: placeOf(place, first, asked),
  }))
}

function placeOf(place: string, first: OperatorPlace, asked: AskedPlace): OperatorPlace | CliFailure {
  const { hostname, port } = parseEndpoint(place)
  // A loopback address in a remote server's answer refers to that server's machine.
  const host = isLoopbackHost(hostname) && !isLoopbackHost(first.host) ? first.host : hostname
  try {
    return operatorPlace({ ...asked, host, port }, '')
  } catch (error) {
    if (error instanceof CliFailure) return error
    throw error
  }
}
