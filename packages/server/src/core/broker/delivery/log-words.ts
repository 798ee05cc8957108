/** What streams say between activities: who comes and goes, where an epoch begins, how far the log has come. */
import type { LogEntry, Platform, ServerCommand } from '@jwp/protocol'
import type { Log } from '../../replication/log/log.js'
import { onlineList } from '../presence/online-list.js'
import type { Presence } from '../presence/presence.js'
import type { TurnTime } from '../../turn-time.js'
import type { Parcel } from './parcel.js'
import type { Stream } from './stream.js'
import { commandEvent } from './stream-event.js'
import type { StreamWriter } from './stream-writer.js'

export interface LogWordsNeeds {
  readonly time: TurnTime
  readonly log: Pick<Log, 'epochAt'>
  readonly presence: Pick<Presence, 'at' | 'changesAt' | 'online'>
  readonly writer: Pick<StreamWriter, 'writeCommand'>
  readonly platform: Pick<Platform, 'encodeUtf8'>
}

/** How long a client may be left without word while only others get something. */
const tellPlaceEveryMs = 1_000

export class LogWords {
  readonly #needs: LogWordsNeeds

  constructor(needs: LogWordsNeeds) {
    this.#needs = needs
  }

  /** What an entry other than an activity means to these clients. @returns how many bytes that is */
  add(parcel: Parcel, stream: Stream, entry: LogEntry): number {
    let bytes = 0
    for (const command of this.#wordsOn(stream, entry)) {
      const event = commandEvent(command, this.#needs.platform)
      parcel.addForAll(event)
      bytes += event.lines[0]!.length
    }
    return bytes
  }

  #wordsOn(
    { format, presenceAfter, cursor: index }: Stream,
    { kind, epoch, timestamp }: LogEntry,
  ): ServerCommand[] {
    if (kind === 'marker') return format === 'positioned' ? [{ command: 'EPOCH', epoch, index }] : []
    if (presenceAfter === undefined || index <= presenceAfter) return []
    const place = format === 'positioned' ? { epoch, index } : {}
    return this.#needs.presence
      .changesAt(index)
      .map(({ username, online }) => ({ command: 'PRESENCE', username, online, timestamp, ...place }))
  }

  /** Sends the list as it is now. Changes before that are not sent any more, wherever the stream is. */
  tellOnline(stream: Stream): void {
    const { presence, writer } = this.#needs
    stream.isListDue = false
    stream.presenceAfter = presence.at
    writer.writeCommand(stream, { command: 'ONLINE', ...onlineList(presence) })
  }

  /** Somebody here got nothing, and does not know how far the log has come. */
  owePlace(stream: Stream): void {
    if (stream.format === 'positioned' && stream.taken !== 'broadcasts')
      stream.tellPlaceMs ??= this.#needs.time.nowMs + tellPlaceEveryMs
  }

  /** So that they can go on from here elsewhere, and what they have seen does not grow older than what is kept. */
  tellPlace(stream: Stream): void {
    const { cursor: index } = stream
    const epoch = this.#needs.log.epochAt(index)
    stream.tellPlaceMs = undefined
    if (epoch !== undefined) this.#needs.writer.writeCommand(stream, { command: 'AT', epoch, index })
  }
}
