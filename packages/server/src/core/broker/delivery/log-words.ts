/** The commands that streams carry between messages: PRESENCE, ONLINE, EPOCH and AT. */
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

/** The longest delay of AT for a client whose filters match nothing. */
const tellPlaceEveryMs = 1_000

export class LogWords {
  readonly #needs: LogWordsNeeds

  constructor(needs: LogWordsNeeds) {
    this.#needs = needs
  }

  /** Adds the commands for an entry that is not a message. @returns their size in bytes */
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

  /** Sends the current list, which supersedes all earlier presence changes. */
  tellOnline(stream: Stream): void {
    const { presence, writer } = this.#needs
    stream.isListDue = false
    stream.presenceAfter = presence.at
    writer.writeCommand(stream, { command: 'ONLINE', ...onlineList(presence) })
  }

  /** Schedules AT: an entry was filtered out for some client. */
  owePlace(stream: Stream): void {
    if (stream.format === 'positioned' && stream.taken !== 'broadcasts')
      stream.tellPlaceMs ??= this.#needs.time.nowMs + tellPlaceEveryMs
  }

  /** Keeps the clients' resume position within the retained log. */
  tellPlace(stream: Stream): void {
    const { cursor: index } = stream
    const epoch = this.#needs.log.epochAt(index)
    stream.tellPlaceMs = undefined
    if (epoch !== undefined) this.#needs.writer.writeCommand(stream, { command: 'AT', epoch, index })
  }
}
