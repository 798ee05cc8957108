/** Parts of the log that a stream leaves out, and what its clients are told of them. */
import type { LogIndex } from '@jwp/protocol'
import type { Sessions } from '../sessions/sessions.js'
import type { Log } from '../../replication/log/log.js'
import type { Outbox } from '../../outbox.js'
import { countBacklog } from '../presence/backlog.js'
import type { LogWords } from './log-words.js'
import type { Stream } from './stream.js'

export interface GapsNeeds {
  readonly log: Pick<Log, 'activitiesBetween' | 'base' | 'lineageUpTo' | 'skippedAt'>
  readonly sessions: Pick<Sessions, 'get' | 'close'>
  readonly words: Pick<LogWords, 'tellOnline'>
  readonly outbox: Pick<Outbox, 'sendToClient'>
}

export class Gaps {
  readonly #needs: GapsNeeds
  /** Clients that the retention has passed by, and what they missed all together. */
  sentCount = 0
  activitiesMissed = 0

  constructor(needs: GapsNeeds) {
    this.#needs = needs
  }

  /** Skips what was sent while this user was away, and is not kept for it. */
  jump(stream: Stream, to: LogIndex): void {
    const from = stream.cursor + 1
    stream.skippedRanges = stream.skippedRanges.slice(1)
    if (to <= stream.cursor) return
    stream.cursor = to
    if (stream.format === 'plain') return
    const lineage = this.#needs.log.lineageUpTo(to)
    for (const client of stream.clients)
      this.#needs.outbox.sendToClient(client, { command: 'GAP', from, to, missed: 0, lineage })
  }

  /** The retention has passed these clients by. */
  passBase(stream: Stream): void {
    const from = stream.cursor + 1
    const { log, words } = this.#needs
    const { base } = log
    const backlog = { after: stream.cursor, skippedRanges: stream.skippedRanges }
    const missed = countBacklog(backlog, base, (after, upTo) => log.activitiesBetween(after, upTo))
    stream.skippedRanges = stream.skippedRanges.filter(([, to]) => to > base)
    stream.cursor = base
    this.#tellMissed(stream, from, missed)
    // Logins and logouts in the gap are sent nowhere else.
    if (stream.presenceAfter !== undefined) words.tellOnline(stream)
  }

  /** At the cursor is an entry that stands for messages that are no longer kept anywhere. */
  tellSkipped(stream: Stream): void {
    let missed = 0
    for (const [publisher, from, to] of this.#needs.log.skippedAt(stream.cursor))
      missed += Math.max(0, to - Math.max(from - 1, stream.had?.get(publisher) ?? 0))
    if (missed > 0) this.#tellMissed(stream, stream.cursor, missed)
  }

  /** From this position to the stream's cursor. */
  #tellMissed(stream: Stream, from: LogIndex, missed: number): void {
    const { outbox, sessions, log } = this.#needs
    const to = stream.cursor
    // Whole terms may lie in the gap: only we know where they ended.
    const lineage = stream.format === 'positioned' ? log.lineageUpTo(to) : []
    this.sentCount += stream.clients.size
    this.activitiesMissed += missed * stream.clients.size
    for (const client of [...stream.clients]) {
      if (stream.format === 'positioned') {
        outbox.sendToClient(client, { command: 'GAP', from, to, missed, lineage })
        continue
      }
      if (missed === 0) continue
      outbox.sendToClient(client, {
        command: 'INVALID_MESSAGE',
        info: `missed ${missed} activities`,
        code: 'messages-missed',
      })
      const state = sessions.get(client)
      if (state !== undefined) sessions.close(state)
    }
  }
}
