/**
 * When what was written to a client that has come to a shared stream lately: it had a stream of its own before, with
 * times of its own.
 */
import type { ClientId, LogIndex } from '@jwp/protocol'
import type { TurnTime } from '../../turn-time.js'
import { DeliveryTimes } from './delivery-times.js'
import type { Stream } from './stream.js'

export class TimesBefore {
  readonly #time: TurnTime
  /** Until when they had another stream, and its times. */
  readonly #byClient = new Map<ClientId, { readonly untilMs: number; readonly times: DeliveryTimes }>()

  constructor(time: TurnTime) {
    this.#time = time
  }

  /** Of all that was written to this client, in whichever stream. */
  of(client: ClientId, { times }: Stream): DeliveryTimes {
    const before = this.#byClient.get(client)
    return before === undefined ? times : before.times.followedBy(times, before.untilMs)
  }

  /** It leaves this stream for a shared one. */
  keep(client: ClientId, stream: Stream): void {
    const times = this.of(client, stream).copy()
    // In the order in which they can be forgotten.
    this.#byClient.delete(client)
    this.#byClient.set(client, { untilMs: this.#time.nowMs, times })
  }

  forget(client: ClientId): void {
    this.#byClient.delete(client)
  }

  /** What was written so long ago that it counts as delivered. */
  forgetSettled(): void {
    if (this.#byClient.size === 0) return
    for (const [client, { untilMs }] of this.#byClient) {
      if (untilMs > this.#time.nowMs - DeliveryTimes.settledAfterMs) return
      this.#byClient.delete(client)
    }
  }

  cutTo(end: LogIndex): void {
    for (const { times } of this.#byClient.values()) times.cutTo(end)
  }
}
