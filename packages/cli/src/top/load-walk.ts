/** Polls the load of every server in a cluster through the operator API. */
import { walkNetwork, type LoadAnswer, type SilentServer, type StatusTarget } from '@jwp/server'
import { steadyUnixMs } from '@jwp/lines'
import type { ServerId } from '@jwp/protocol'
import {
  askAsOperator,
  operatorTarget,
  type TargetOptions,
  type OperatorTarget,
} from '../access/ask-as-operator.js'
import { isRefusal, operatorAnswer } from '../access/operator-answer.js'

/** Long enough for a busy server to answer, without letting a hung one block the display. */
const answerLimitMs = 2_000

/** A server's load report, with its address and the local times of the request and the response. */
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
  readonly #asked: TargetOptions
  /** Starting points of the next walk: all servers that last answered, because the original one may die. */
  #start: readonly StatusTarget[]
  /** The log index up to which each server's last report counted messages. */
  readonly #ends = new Map<ServerId, number>()
  readonly #ids = new Map<string, ServerId>()

  /** @throws CliFailure if no server or no token is found */
  constructor(asked: TargetOptions, elsewhere: string) {
    this.#asked = asked
    const { host, port } = operatorTarget(asked, elsewhere)
    this.#start = [{ host, port, secret: '' }]
  }

  /** @throws CliFailure when no server answers */
  async first(): Promise<LoadPoll> {
    const { look, failures } = await this.#walk()
    if (look.loads.size === 0) throw failures[0]
    return look
  }

  /**
   * Polls all servers, listing unresponsive ones as silent.
   * @throws CliFailure if every server refuses the token
   */
  async look(): Promise<LoadPoll> {
    const { look, failures } = await this.#walk()
    if (look.loads.size === 0 && failures.every(isRefusal)) throw failures[0]!
    return look
  }

  async #walk(): Promise<{ look: LoadPoll; failures: readonly unknown[] }> {
    const loads = new Map<ServerId, Load>()
    const { answered, silent, failures } = await walkNetwork(this.#start, async (target) => {
      const load = await this.#ask(target)
      loads.set(load.status.id, load)
      return load.status
    })
    if (answered.length > 0) this.#start = answered
    return { look: { loads, silent }, failures }
  }

  async #ask({ host, port }: StatusTarget): Promise<Load> {
    const place = operatorTarget({ ...this.#asked, host, port }, '')
    const key = `${host}:${port}`
    const after = this.#ends.get(this.#ids.get(key)!)
    const askedMs = steadyUnixMs()
    const path = after === undefined ? '/load' : `/load?after=${after}`
    const response = await askAsOperator(place, path, undefined, { silenceMs: answerLimitMs })
    const answer = operatorAnswer(response, 'jwp top') as unknown as LoadAnswer
    this.#ids.set(key, answer.status.id)
    this.#ends.set(answer.status.id, answer.report.busy.upTo)
    return { ...answer, askedMs, answeredMs: steadyUnixMs(), place }
  }
}
