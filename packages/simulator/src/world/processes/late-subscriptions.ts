/**
 * Subscriptions that a program of rooms makes later than its first one: each begins with what was said before. What
 * each of them gets is noted as the library's shell hands it out; whether that is right is judged elsewhere.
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
  /** Undefined: it is new. */
  readonly past: 'replayed' | 'retained' | undefined
  /** Gaps reported between the start of the subscription's live delivery and this message. */
  readonly gaps: number
}

export interface LateSubscription {
  readonly number: number
  readonly filters: readonly string[]
  readonly from: ReplayStart | undefined
  readonly got: LateDelivery[]
  /** Where the first server that answered said that it holds. */
  since: { readonly epoch: string | undefined; readonly index: LogIndex } | undefined
  /** The last number of each publisher that the program had had by then. */
  had: ReadonlyMap<string, number>
  /** It has had what was said before: nothing behind this place had been ordered anywhere by then. */
  begunBefore: LogIndex | undefined
  /** When the program subscribed, and when its live delivery began. */
  readonly askedMs: number
  begunMs?: number
  hasEnded: boolean
  /** How many servers were asked, or the same one so many times. */
  asked: number
  /** Gaps reported since its live delivery began. */
  gaps: number
}

/** The first two are held by the program's first subscription as well, the others by none. */
const choices = [['room/+'], ['room/+', 'room/#'], ['room/#'], ['+/0', '+/1'], ['room/2/#']]
const mostAtOnce = 6

export class LateSubscriptions {
  readonly all: LateSubscription[] = []
  readonly #parts: Surroundings
  readonly #lastOrdered: () => LogIndex
  readonly #handle: (input: ClientInput) => void
  readonly #last = new Map<string, number>()
  /** Places that the program knows. */
  readonly #places: { readonly epoch: Epoch; readonly index: LogIndex }[] = []

  /** @param lastOrdered the last place of the log anywhere: for the checkers alone */
  constructor(parts: Surroundings, lastOrdered: () => LogIndex, handle: (input: ClientInput) => void) {
    this.#parts = parts
    this.#lastOrdered = lastOrdered
    this.#handle = handle
  }

  get whyWaiting(): string | undefined {
    const waiting = this.all.find(({ begunBefore, hasEnded }) => begunBefore === undefined && !hasEnded)
    return waiting && `waits for what was said before its subscription ${waiting.number}`
  }

  /** The program changes its mind: it subscribes, or ends a subscription, or does not read for a while. */
  change(): void {
    const { random, queue } = this.#parts
    const open = this.all.filter(({ hasEnded }) => !hasEnded)
    if (open.length >= mostAtOnce || (open.length > 0 && random.chance(0.25))) this.#end(random.pick(open))
    else this.#begin()
    if (!random.chance(0.2)) return
    this.#handle({ type: 'reading', paused: true })
    queue.after(random.between(10, 600), () => this.#handle({ type: 'reading', paused: false }))
  }

  /** To be called with all that the library says. */
  say(command: ClientCommand): void {
    const late = command.command === 'SUBSCRIBE' && this.all.find(({ number }) => number === command.id)
    if (late) late.asked++
  }

  /** To be called with all that a server says. */
  hear(command: ServerCommand): void {
    if (command.command !== 'SUBSCRIBED') return
    const late = this.all.find(({ number }) => number === command.id)
    if (late === undefined || late.since !== undefined) return
    late.since = { epoch: command.epoch, index: command.index }
    late.had = new Map(this.#last)
  }

  /** What is new goes to all that have begun and match, as in the library's shell. */
  deliver({ broadcast, subscription }: Extract<ClientEffect, { type: 'deliver' }>): void {
    const { publisher, n, epoch, index, past, topic } = broadcast
    const delivery = { key: `${publisher}:${n}`, epoch, index, past }
    if (subscription !== undefined) {
      const late = this.#numbered(subscription)
      late?.got.push({ ...delivery, gaps: late.gaps })
      return
    }
    this.#last.set(publisher, n)
    this.#places.push({ epoch, index })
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
        return this.#places.length === 0 ? undefined : random.pick(this.#places)
    }
  }

  #numbered(number: number): LateSubscription | undefined {
    return this.all.find((late) => late.number === number && !late.hasEnded)
  }
}
