/** Asks all servers of a network what they have to do, again and again, as their operator. */
import { walkNetwork, type LoadAnswer, type SilentServer, type StatusTarget } from '@jwp/server'
import { steadyUnixMs } from '@jwp/lines'
import type { ServerId } from '@jwp/protocol'
import {
  askAsOperator,
  operatorPlace,
  type AskedPlace,
  type OperatorPlace,
} from '../access/ask-as-operator.js'
import { isRefusal, operatorAnswer } from '../access/operator-answer.js'

/** A server that is busy answers late; one that hangs, never. */
const answerLimitMs = 2_000

/** A server's answer, where it came from, and the time here around it. */
export interface Load extends LoadAnswer {
  readonly askedMs: number
  readonly answeredMs: number
  readonly place: OperatorPlace
}

export interface Look {
  readonly loads: ReadonlyMap<ServerId, Load>
  readonly silent: readonly SilentServer[]
}

export class LoadWalk {
  readonly #asked: AskedPlace
  /** Where the next look begins: the server that was named may be the one that dies. */
  #start: readonly StatusTarget[]
  /** Where in the log each server's last answer ended. */
  readonly #ends = new Map<ServerId, number>()
  readonly #ids = new Map<string, ServerId>()

  /** @throws CliFailure when there is no server to ask, or no token to show */
  constructor(asked: AskedPlace, elsewhere: string) {
    this.#asked = asked
    const { host, port } = operatorPlace(asked, elsewhere)
    this.#start = [{ host, port, secret: '' }]
  }

  /** @throws CliFailure when no server answers */
  async first(): Promise<Look> {
    const { look, failures } = await this.#walk()
    if (look.loads.size === 0) throw failures[0]
    return look
  }

  /** Servers that do not answer are silent in it, all of them perhaps. @throws CliFailure when none takes our token any more */
  async look(): Promise<Look> {
    const { look, failures } = await this.#walk()
    if (look.loads.size === 0 && failures.every(isRefusal)) throw failures[0]!
    return look
  }

  async #walk(): Promise<{ look: Look; failures: readonly unknown[] }> {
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
    const place = operatorPlace({ ...this.#asked, host, port }, '')
    const key = `${host}:${port}`
    const after = this.#ends.get(this.#ids.get(key)!)
    const askedMs = steadyUnixMs()
    const path = after === undefined ? '/load' : `/load?after=${after}`
    const said = await askAsOperator(place, path, undefined, { silenceMs: answerLimitMs })
    const answer = operatorAnswer(said, 'jwp top') as unknown as LoadAnswer
    this.#ids.set(key, answer.status.id)
    this.#ends.set(answer.status.id, answer.report.busy.upTo)
    return { ...answer, askedMs, answeredMs: steadyUnixMs(), place }
  }
}
