/** All servers of a network, as their operator can ask them. */
import { isLoopbackHost } from '@jwp/protocol'
import type { ListedServer } from '@jwp/server'
import { CliFailure } from '../failure/cli-failure.js'
import { parseEndpoint } from '../options/parse-endpoint.js'
import { askAsOperator, operatorPlace, type AskedPlace, type OperatorPlace } from './ask-as-operator.js'
import { operatorAnswer } from './operator-answer.js'

export interface NamedPlace {
  readonly name: string
  /** A failure: nobody can ask it from here, and why. */
  readonly place: OperatorPlace | CliFailure
}

/** @param first which is asked for the others @throws CliFailure when it does not answer */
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
  // Who calls itself "localhost" means its own machine, not ours.
  const host = isLoopbackHost(hostname) && !isLoopbackHost(first.host) ? first.host : hostname
  try {
    return operatorPlace({ ...asked, host, port }, '')
  } catch (error) {
    if (error instanceof CliFailure) return error
    throw error
  }
}
