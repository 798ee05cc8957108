/** The write times of clients that recently moved from their own stream to a shared one. */
import type { ClientId, LogIndex } from '@jwp/protocol'
import type { TurnTime } from '../../base/turn-time.js'
import { DeliveryTimes } from './delivery-times.js'
import type { Stream } from './stream.js'
import { settledAfterMs } from '../common/stream-event.js'

export class EarlierWriteTimes {
  readonly #byClient = new Map<ClientId, { readonly untilMs: number; readonly times: DeliveryTimes }>()

  constructor(private readonly time: TurnTime) {}

  /** The client's write times across both streams. */
  of(client: ClientId, { times }: Stream): DeliveryTimes {
    const before = this.#byClient.get(client)
    return before === undefined ? times : before.times.followedBy(times, before.untilMs)
  }

  /** Call when the client leaves this stream for a shared one. */
  keep(client: ClientId, stream: Stream): void {
    const times = this.of(client, stream).copy()
    // Keep the map in expiry order.
    this.#byClient.delete(client)
    this.#byClient.set(client, { untilMs: this.time.nowMs, times })
  }

  forget(client: ClientId): void {
    this.#byClient.delete(client)
  }

  /** Drops records old enough to count as delivered. */
  forgetSettled(): void {
    if (this.#byClient.size === 0) return
    for (const [client, { untilMs }] of this.#byClient) {
      if (untilMs > this.time.nowMs - settledAfterMs) return
      this.#byClient.delete(client)
    }
  }

  truncateTo(end: LogIndex): void {
    for (const { times } of this.#byClient.values()) times.truncateTo(end)
  }
}
