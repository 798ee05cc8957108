/** Whether a server may hold the only copy of pending messages, because all others have dropped theirs. */
import type { ServerStatus } from '@jwp/protocol'
import { allPlaces, type NamedPlace } from '../access/all-places.js'
import { askAsOperator, type OperatorPlace } from '../access/ask-as-operator.js'
import type { NamedServer } from '../access/find-server.js'
import { operatorAnswer } from '../access/operator-answer.js'
import { CliFailure } from '../failure/cli-failure.js'
import { recentLossMs } from '../doctor/loss-findings.js'

const askWithinMs = 5_000
/** Every server drops the same messages for these causes. */
const commonCauses: readonly string[] = ['purge', 'backlog-age']

/** False if that cannot be found out, which must not prevent a drain. */
export async function mayHaveOnlyCopy(
  place: OperatorPlace,
  name: string,
  { token, tls }: NamedServer,
): Promise<boolean> {
  const signal = AbortSignal.timeout(askWithinMs)
  try {
    const others = (await allPlaces(place, { ...place, token, tls }, signal)).filter((it) => it.name !== name)
    const own = await droppedAt(place, signal)
    for (const other of others) if ((await droppedAt(other.place, signal)) <= own) return false
    return others.length > 0
  } catch (error) {
    if (error instanceof CliFailure) return false
    throw error
  }
}

async function droppedAt(place: NamedPlace['place'], signal: AbortSignal): Promise<number> {
  if (place instanceof CliFailure) throw place
  const said = await askAsOperator(place, '/status', undefined, { signal })
  const { losses = [] } = operatorAnswer(said, 'GET /status') as Pick<ServerStatus, 'losses'>
  return losses
    .filter(
      ({ kind, cause, agoMs }) => kind === 'pending' && !commonCauses.includes(cause) && agoMs < recentLossMs,
    )
    .reduce((sum, { count }) => sum + count, 0)
}
