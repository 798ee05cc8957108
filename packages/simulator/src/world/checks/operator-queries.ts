/**
 * Runs operator queries step by step, to check that they tolerate any state change between steps. Once the cluster is
 * idle, the servers together must list exactly the live MQTT clients, with no lag for those that acknowledge
 * everything. No backlog may be reported as near an age limit that the run is too short to approach.
 */
import type { ClientSummary } from '@jwp/protocol/internal'
import type { ServerCore } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'

const page = { isDescending: true, limit: 100 }
/** A server starts its next round of queries after so many turns. */
const restTurns = 200

function* rounds({ queries }: ServerCore): Generator<unknown, void, void> {
  for (;;) {
    yield* queries.answer({ ask: 'clients', selection: {}, page: { ...page, sort: 'lag' } })
    yield* queries.offlineClients({}, { ...page, sort: 'lag' })
    yield* queries.resolveClient({ id: 'm0', topic: 'data/m1' }, [], new Set())
    yield* queries.topics(undefined, { ...page, sort: 'last' })
    yield* queries.messages({ filter: '#', limit: 20, payloadBytes: 16 })
    yield* queries.groups()
    yield* queries.backlogs.run()
    for (let turn = 0; turn < restTurns; turn++) yield
  }
}

export class OperatorQueries extends Checker implements Observer {
  readonly #rounds = new Map<ServerProcess, Generator<unknown, void, void>>()

  serverTurnEnded(server: ServerProcess): void {
    if (this.world.plan.isWatched !== true) return
    if (!this.#rounds.has(server)) this.#rounds.set(server, rounds(server.core))
    try {
      this.#rounds.get(server)!.next()
    } catch (error) {
      this.accuse("an operator's query does not fail", `${server.id}: ${(error as Error).stack}`)
    }
  }

  judge(): void {
    if (this.world.plan.isWatched !== true) return
    this.#judgeClients()
    for (const server of this.world.alive()) this.#judgeBacklogs(server)
  }

  #judgeClients(): void {
    const guarantee = 'the list of clients is true'
    const listed = this.world.alive().flatMap(({ core }) => clientsOf(core))
    for (const { plan, isAlive, server, clientId: id } of this.world.mqttClients) {
      if (!isAlive || server === undefined) continue
      this.run.coverage.of(guarantee, 'clients').check()
      const own = listed.filter(({ clientId }) => clientId === id)
      if (!own.some((each) => server.id.startsWith(`${each.server}#`)))
        this.accuse(guarantee, `${plan.name} is not listed at ${server.id}`)
      else if (plan.withholds !== true && own.some(({ lag }) => lag > 0))
        this.accuse(guarantee, `${plan.name} has a lag at rest`)
    }
  }

  #judgeBacklogs({ id, core, options }: ServerProcess): void {
    const guarantee = 'a backlog is reported only when it is near a limit'
    if (this.world.elapsedMs > options.limits.backlogMs / 2) return
    this.run.coverage.of(guarantee, 'servers').check()
    Array.from(core.queries.backlogs.run())
    for (const { kind, name, limit } of core.status().backlogs!.nearLimit)
      if (limit === 'age') this.accuse(guarantee, `${id} reports the ${kind} ${name} as old`)
  }
}

function clientsOf({ queries }: ServerCore): ClientSummary[] {
  const job = queries.answer({ ask: 'clients', selection: {}, page: { ...page, sort: 'id' } })
  let step = job.next()
  while (step.done !== true) step = job.next()
  return 'entries' in step.value && 'total' in step.value
    ? step.value.entries.map(([, client]) => client)
    : []
}
