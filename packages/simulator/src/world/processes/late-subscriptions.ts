/**
 * A room client's additional subscriptions, each of which begins with a replay or retained messages. Records what the
 * library delivers to each, for `PastDelivery` to check.
 */
import type { ClientEffect, ClientInput } from '@jwp/client/core'
import {
  filterMatches,
  type ClientCommand,
  type Epoch,
  type LogIndex,
  type ReplayStart,
  type ServerCommand,
} from '@jwp/protocol'
import type { Surroundings } from '../surroundings.js'

export interface LateDelivery {
  readonly key: string
  readonly epoch: string
  readonly index: LogIndex
  /** Undefined for a live message. */
  readonly past: 'replayed' | 'retained' | undefined
  /** Gaps reported between the start of the subscription's live delivery and this message. */
  readonly gaps: number
}

export interface LateSubscription {
  readonly number: number
  readonly filters: readonly string[]
  readonly from: ReplayStart | undefined
  readonly got: LateDelivery[]
  /** The start position in the first SUBSCRIBED reply. */
  since: { readonly epoch: string | undefined; readonly index: LogIndex } | undefined
  /** The last sequence number received from each publisher before that reply. */
  had: ReadonlyMap<string, number>
  /** The highest log index at any server when the replay finished. Undefined until then. */
  begunBefore: LogIndex | undefined
  /** When the program subscribed, and when its live delivery began. */
  readonly askedMs: number
  begunMs?: number
  hasEnded: boolean
  /** How often the SUBSCRIBE was sent, including resends after reconnects. */
  asked: number
  /** The number of gaps reported since the subscription went live. */
  gaps: number
}

/** Filter sets to choose from. Only the first two share a filter with the client's main subscription. */
const choices = [['room/+'], ['room/+', 'room/#'], ['room/#'], ['+/0', '+/1'], ['room/2/#']]
const mostAtOnce = 6

export class LateSubscriptions {
  readonly all: LateSubscription[] = []
  readonly #parts: Surroundings
  readonly #lastOrdered: () => LogIndex
  readonly #handle: (input: ClientInput) => void
  readonly #last = new Map<string, number>()
  /** The log positions that the client has seen, from which a replay may start. */
  readonly #positions: { readonly epoch: Epoch; readonly index: LogIndex }[] = []

  /** @param lastOrdered returns the highest log index at any server; recorded only for the checkers */
  constructor(parts: Surroundings, lastOrdered: () => LogIndex, handle: (input: ClientInput) => void) {
    this.#parts = parts
    this.#lastOrdered = lastOrdered
    this.#handle = handle
  }

  get whyWaiting(): string | undefined {
    const waiting = this.all.find(({ begunBefore, hasEnded }) => begunBefore === undefined && !hasEnded)
    return waiting && `waits for what was said before its subscription ${waiting.number}`
  }

  /** Starts or ends a subscription at random, and sometimes pauses reading. */
  change(): void {
    const { random, queue } = this.#parts
    const open = this.all.filter(({ hasEnded }) => !hasEnded)
    if (open.length >= mostAtOnce || (open.length > 0 && random.chance(0.25))) this.#end(random.pick(open))
    else this.#begin()
    if (!random.chance(0.2)) return
    this.#handle({ type: 'reading', paused: true })
    queue.after(random.between(10, 600), () => this.#handle({ type: 'reading', paused: false }))
  }

  /** Call with every command that the library sends. */
  say(command: ClientCommand): void {
    const late = command.command === 'SUBSCRIBE' && this.all.find(({ number }) => number === command.id)
    if (late) late.asked++
  }

  /** Call with every command that a server sends. */
  hear(command: ServerCommand): void {
    if (command.command !== 'SUBSCRIBED') return
    const late = this.all.find(({ number }) => number === command.id)
    if (late === undefined || late.since !== undefined) return
    late.since = { epoch: command.epoch, index: command.index }
    late.had = new Map(this.#last)
  }

  /** A live message goes to every matching subscription that has finished its replay, as in the library's shell. */
  deliver({ broadcast, subscription }: Extract<ClientEffect, { type: 'deliver' }>): void {
    const { publisher, n, epoch, index, past, topic } = broadcast
    const delivery = { key: `${publisher}:${n}`, epoch, index, past }
    if (subscription !== undefined) {
      const late = this.#numbered(subscription)
      late?.got.push({ ...delivery, gaps: late.gaps })
      return
    }
    this.#last.set(publisher, n)
    this.#positions.push({ epoch, index })
    for (const { filters, got, begunBefore, hasEnded, gaps } of this.all)
      if (begunBefore !== undefined && !hasEnded && filters.some((filter) => filterMatches(filter, topic!)))
        got.push({ ...delivery, gaps })
  }

  /** The library has reported a gap. */
  noteGap(): void {
    for (const late of this.all) if (late.begunBefore !== undefined) late.gaps++
  }

  began(subscription: number): void {
    const late = this.#numbered(subscription)
    if (late === undefined) return
    late.begunBefore ??= this.#lastOrdered()
    late.begunMs ??= this.#parts.queue.nowMs
  }

  #begin(): void {
    const { random } = this.#parts
    const number = this.all.length + 1
    const filters = random.pick(choices)
    const from = this.#drawStart()
    const fresh = {
      since: undefined,
      had: new Map<string, number>(),
      begunBefore: undefined,
      askedMs: this.#parts.queue.nowMs,
      hasEnded: false,
      asked: 0,
      gaps: 0,
    }
    this.all.push({ number, filters, from, got: [], ...fresh })
    this.#handle({ type: 'subscribe', filters, subscription: number, from })
  }

  #end(late: LateSubscription): void {
    late.hasEnded = true
    this.#handle({ type: 'unsubscribe', filters: late.filters, subscription: late.number })
  }

  #drawStart(): ReplayStart | undefined {
    const { random, queue } = this.#parts
    switch (random.pick(['retained', 'last', 'time', 'place'] as const)) {
      case 'retained':
        return undefined
      case 'last':
        return { last: random.pick([1, 3, 20, 1e9]) }
      case 'time':
        return { time: Math.floor(queue.nowMs - random.between(0, 3_000)) }
      case 'place':
        return this.#positions.length === 0 ? undefined : random.pick(this.#positions)
    }
  }

  #numbered(number: number): LateSubscription | undefined {
    return this.all.find((late) => late.number === number && !late.hasEnded)
  }
}
