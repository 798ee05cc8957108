/** The commands that streams carry between messages: PRESENCE, ONLINE, EPOCH and AT. */
import type { LogEntry, ServerCommand } from '@jwp/protocol'
import type { Log } from '../../replication/log/log.js'
import { onlineList } from '../presence/online-list.js'
import type { Presence } from '../presence/presence.js'
import type { TurnTime } from '../../turn-time.js'
import type { EventBuffer } from './event-buffer.js'
import type { Stream } from './stream.js'
import type { StreamWriter } from './stream-writer.js'

export interface ControlEventsNeeds {
  readonly time: TurnTime
  readonly log: Pick<Log, 'epochAt'>
  readonly presence: Pick<Presence, 'at' | 'changesAt' | 'online'>
  readonly writer: Pick<StreamWriter, 'writeCommand'>
}

/** The longest delay of AT for a client whose filters match nothing. */
const positionIntervalMs = 1_000
/** The approximate size of a command, without a username. */
const commandBytes = 128

export class ControlEvents {
  readonly #needs: ControlEventsNeeds

  constructor(needs: ControlEventsNeeds) {
    this.#needs = needs
  }

  /** Adds the commands for an entry that is not a message. @returns their estimated size in bytes */
  add(buffer: EventBuffer, stream: Stream, entry: LogEntry): number {
    let bytes = 0
    for (const command of this.#commandsFor(stream, entry)) {
      buffer.addForAll({ command })
      bytes += commandBytes + (command.command === 'PRESENCE' ? command.username.length : 0)
    }
    return bytes
  }

  #commandsFor(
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
  sendOnline(stream: Stream): void {
    const { presence, writer } = this.#needs
    stream.isListDue = false
    stream.presenceAfter = presence.at
    writer.writeCommand(stream, { command: 'ONLINE', ...onlineList(presence) })
  }

  /** Schedules AT: an entry was filtered out for some client. */
  schedulePosition(stream: Stream): void {
    if (stream.format === 'positioned' && stream.taken !== 'broadcasts')
      stream.positionDueMs ??= this.#needs.time.nowMs + positionIntervalMs
  }

  /** Keeps the clients' resume position within the retained log. */
  sendPosition(stream: Stream): void {
    const { cursor: index } = stream
    const epoch = this.#needs.log.epochAt(index)
    stream.positionDueMs = undefined
    if (epoch !== undefined) this.#needs.writer.writeCommand(stream, { command: 'AT', epoch, index })
  }
}
