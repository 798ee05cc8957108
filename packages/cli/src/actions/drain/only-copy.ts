/** Whether a server holds the only copy of pending messages, because all others have dropped theirs. */
import { setTimeout as sleep } from 'node:timers/promises'
import { askAsOperator, type OperatorTarget } from '../../shared/access/ask-as-operator.js'
import { ClusterServers } from '../../shared/access/cluster-servers.js'
import type { NamedServer } from '../../shared/access/find-server.js'
import { operatorAnswer } from '../../shared/access/operator-answer.js'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { throughOutage } from './through-outage.js'

/** For each topic or filter, the log index of the newest undelivered message that a server no longer stores. */
type Lacking = ReadonlyMap<string, number>

const askWithinMs = 10_000
/**
 * How many times to check before reporting an only copy. Eviction runs once a second, so this server may be about to
 * drop the messages that the others have just dropped.
 */
const looks = 6
const lookEveryMs = 500

/**
 * @returns a topic or filter whose pending messages only this server has. Undefined if there is none, or if the check
 * fails, which must not prevent a drain.
 */
export async function onlyCopyAt(
  target: OperatorTarget,
  name: string,
  { token, tls }: NamedServer,
): Promise<string | undefined> {
  try {
    const cluster = new ClusterServers({ ...target, token, tls }, '')
    const { servers } = await throughOutage(target, () => cluster.list(AbortSignal.timeout(askWithinMs)))
    const others = servers.filter(({ status }) => status.name !== name)
    const theirs = await Promise.all(others.map((other) => lackingAt(other.target)))
    for (let look = 1; ; look++) {
      const own = await lackingAt(target)
      const only = [...(theirs[0]?.keys() ?? [])].find((topic) =>
        theirs.every((other) => (other.get(topic) ?? 0) > (own.get(topic) ?? 0)),
      )
      if (only === undefined || look === looks) return only
      await sleep(lookEveryMs)
    }
  } catch (error) {
    if (error instanceof CliFailure) return undefined
    throw error
  }
}

async function lackingAt(target: OperatorTarget): Promise<Lacking> {
  const response = await throughOutage(target, () =>
    askAsOperator(target, '/drain?lacking', undefined, { signal: AbortSignal.timeout(askWithinMs) }),
  )
  return new Map(operatorAnswer(response, 'GET /drain')['lacking'] as [string, number][] | undefined)
}
