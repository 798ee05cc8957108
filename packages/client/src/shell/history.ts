/** The promises of `connection.history()` and `connection.retained()`. */
import type { Activity, HistoryGap } from '@jwp/protocol'
import type { ClientEffect, ClientInput } from '@jwp/client/core'
import { toPublicBroadcast, type Broadcast } from './broadcast.js'
import { BadOption, NotAllowed, NotConnected, Refused } from './errors.js'
import type { HistoryOptions } from './history-options.js'

export interface HistoryPage<T = Activity> {
  /** Oldest first, with `past: 'replayed'`. */
  readonly messages: readonly Broadcast<T>[]
  /**
   * The cursor for the next page in the direction of the request, valid at any server. It equals `before` or `after`.
   */
  readonly cursor: string
  /** The cursor for older messages. */
  readonly before: string
  /** The cursor for newer messages. */
  readonly after: string
  /** There are further messages in the direction of the request. */
  readonly more: boolean
  /** Messages may be missing: they were `removed`, or this server is still `catching-up`. */
  readonly gap?: HistoryGap
}

type Answer = Extract<ClientEffect, { type: 'history' }>

export class OpenPages {
  readonly #handle: (input: ClientInput) => void
  readonly #open = new Map<number, (outcome: Answer['outcome'] | undefined) => void>()
  #lastId = 0

  constructor(handle: (input: ClientInput) => void) {
    this.#handle = handle
  }

  get isUsed(): boolean {
    return this.#lastId > 0
  }

  async read(filters: readonly string[], options: HistoryOptions): Promise<HistoryPage> {
    const { before, after, limit, broadcasts = false, signal } = options
    const id = ++this.#lastId
    const request = {
      id,
      filters,
      broadcasts,
      ...(limit && { limit }),
      ...(before !== undefined && { before: boundOf(before) }),
      ...(after !== undefined && { after: boundOf(after) }),
    }
    const { messages, gap, ...rest } = await this.#ask(id, { type: 'history', request }, signal)
    const cursor = after === undefined ? rest.before : rest.after
    return { messages: messages.map(toPublicBroadcast), cursor, ...rest, ...(gap && { gap }) }
  }

  async readRetained(topic: string, signal: HistoryOptions['signal']): Promise<Broadcast | undefined> {
    const id = ++this.#lastId
    const { messages, gap } = await this.#ask(id, { type: 'retained', id, topic }, signal)
    if (gap !== undefined) throw new Refused('retained: the message cannot be parsed')
    return messages[0] && toPublicBroadcast({ ...messages[0], past: 'retained' })
  }

  async #ask(
    id: number,
    input: ClientInput,
    signal: HistoryOptions['signal'],
  ): Promise<Exclude<Answer['outcome'], { info: string }>> {
    if (signal?.aborted === true) throw reasonOf(signal)
    const abort = (): void => {
      this.#handle({ type: 'cancel-history', id })
      this.#open.get(id)?.(undefined)
    }
    const outcome = await new Promise<Answer['outcome'] | undefined>((resolve) => {
      this.#open.set(id, resolve)
      signal?.addEventListener('abort', abort)
      this.#handle(input)
    })
    this.#open.delete(id)
    signal?.removeEventListener('abort', abort)
    if (outcome === undefined) throw reasonOf(signal!)
    if (!('info' in outcome)) return outcome
    const { code } = outcome
    const info = `${input.type}: ${outcome.info}`
    if (code === undefined) throw new NotConnected(info)
    if (code === 'malformed') throw new BadOption(info)
    throw code === 'forbidden' ? new NotAllowed(info) : new Refused(info, { code })
  }

  answered({ id, outcome }: Answer): void {
    this.#open.get(id)?.(outcome)
  }
}

const boundOf = (bound: string | Date | number): string | number =>
  typeof bound === 'object' ? bound.getTime() : bound

/** React Native's signals have no reason. */
const reasonOf = (signal: AbortSignal): unknown => signal.reason ?? new Error('the call was aborted')
