/**
 * Decodes stored messages for sessions. A fleet's sessions read one firmware image separately: as a retained message,
 * or each from its own backlog. So large messages are kept for a while, and all those sessions share one payload.
 */
import type { LogIndex, LogRun } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import { encodeOnce, type MessageBatch } from '../../broker/common/stream-event.js'
import { detach, largeBytes, storedMessageAt, storedMessagesOf, type Stored } from './messages.js'
import { costsUs, type Pace } from './pace.js'

/** Room for two of the largest messages. */
const maxKeptBytes = 33_554_432
const keepMs = 10_000

export class Decoding {
  /** The least recently used message comes first. */
  readonly #kept = new Map<string, { readonly message: Stored; usedMs: number }>()
  #keptBytes = 0

  constructor(
    private readonly needs: Pick<Shared, 'platform' | 'time'>,
    private readonly pace: Pick<Pace, 'spend'>,
  ) {}

  messagesOf(batch: MessageBatch): readonly Stored[] {
    return this.#messagesOf(batch, this.needs.platform)
  }

  messageAt(run: LogRun, k: number, index: LogIndex): Stored {
    const { platform, time } = this.needs
    const { length } = run.bodyAt(k)
    // An index alone may name another message after a truncation.
    const key =
      length < largeBytes
        ? undefined
        : [index, run.firstTimestamp + k, run.publisher, run.firstN + k, run.retain].join(' ')
    const known = key === undefined ? undefined : this.#kept.get(key)?.message
    if (known === undefined) this.pace.spend(costsUs.decoding(1, length))
    const message = known ?? storedMessageAt(run, k, index, platform)
    if (key === undefined) return message
    detach(message)
    if (!this.#kept.delete(key)) this.#keptBytes += bytesOf(message)
    this.#kept.set(key, { message, usedMs: time.nowMs })
    this.forgetOld()
    return message
  }

  forgetOld(): void {
    for (const [key, { message, usedMs }] of this.#kept) {
      if (this.#keptBytes <= maxKeptBytes && this.needs.time.nowMs < usedMs + keepMs) return
      this.#kept.delete(key)
      this.#keptBytes -= bytesOf(message)
    }
  }

  readonly #messagesOf = encodeOnce((batch: MessageBatch, platform): Stored[] => {
    const { run, first } = batch
    if (run.byteLength >= run.count * largeBytes)
      return Array.from(run.ends, (_end, k) => this.messageAt(run, k, first + k))
    this.pace.spend(costsUs.decoding(run.count, run.byteLength))
    return storedMessagesOf(batch, platform)
  })
}

const bytesOf = ({ payload, properties }: Stored): number =>
  Math.max(largeBytes, payload.length + (properties?.length ?? 0))
