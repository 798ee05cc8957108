/** Polls the load of every server in a cluster through the operator API. */
import type { LoadAnswer, SilentServer } from '@jwp/server/internal'
import { steadyUnixMs } from '@jwp/lines'
import type { ServerId } from '@jwp/protocol'
import {
  askAsOperator,
  type TargetOptions,
  type OperatorTarget,
} from '../../shared/access/ask-as-operator.js'
import {
  ClusterServers,
  silentServer,
  type ListedTarget,
  type ServerList,
} from '../../shared/access/cluster-servers.js'
import { operatorAnswer } from '../../shared/access/operator-answer.js'

/** Long enough for a busy server to answer, without letting a hung one block the display. */
const answerLimitMs = 2_000

/** A server's load report, with the way to it and the local times of the request and the response. */
export interface Load extends LoadAnswer {
  readonly askedMs: number
  readonly answeredMs: number
  readonly place: OperatorTarget
}

export interface LoadPoll {
  readonly loads: ReadonlyMap<ServerId, Load>
  readonly silent: readonly SilentServer[]
}

export class LoadWalk {
  readonly #cluster: ClusterServers
  /** The log index up to which each server's last report counted messages. */
  readonly #ends = new Map<ServerId, number>()

  /** @throws CliFailure if no server or no token is found */
  constructor(asked: TargetOptions, elsewhere: string) {
    this.#cluster = new ClusterServers(asked, elsewhere)
  }

  /** @throws CliFailure when no server answers */
  async first(): Promise<LoadPoll> {
    const { look, failures } = await this.#askAll(await this.#cluster.list())
    if (look.loads.size === 0) throw failures[0]
    return look
  }

  /**
   * Polls all servers, listing unresponsive ones as silent.
   * @throws CliFailure if the token is refused
   */
  async look(): Promise<LoadPoll> {
    return (await this.#askAll(await this.#cluster.poll())).look
  }

  async #askAll(list: ServerList): Promise<{ look: LoadPoll; failures: readonly unknown[] }> {
    const loads = new Map<ServerId, Load>()
    const silent = [...list.silent]
    const failures: unknown[] = []
    await Promise.all(
      list.servers.map(async (server) => {
        try {
          const load = await this.#ask(server)
          loads.set(load.status.id, load)
        } catch (failure) {
          failures.push(failure)
          silent.push(silentServer(server.status, failure))
        }
      }),
    )
    return { look: { loads, silent }, failures }
  }

  async #ask({ status, target }: ListedTarget): Promise<Load> {
    const after = this.#ends.get(status.id)
    const askedMs = steadyUnixMs()
    const path = after === undefined ? '/load' : `/load?after=${after}`
    const response = await askAsOperator(target, path, undefined, { silenceMs: answerLimitMs })
    const answer = operatorAnswer(response, 'jwp top') as unknown as LoadAnswer
    this.#ends.set(answer.status.id, answer.report.busy.upTo)
    return { ...answer, askedMs, answeredMs: steadyUnixMs(), place: target }
  }
}
