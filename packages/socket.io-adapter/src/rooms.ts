/** One socket's rooms over time, and which entries of the log were meant for it. */
import { Decoder } from './codec.js'
import { isRecoverable, withOffset, type Entry, type Membership, type Target } from './messages.js'

const maxLeft = 64

export class Rooms {
  readonly joined: Map<string, number>
  readonly #left: Membership['left']
  #since: number

  constructor({ since, joined, left }: Membership) {
    this.joined = new Map(joined)
    this.#left = [...left]
    this.#since = since
  }

  get membership(): Membership {
    return { since: this.#since, joined: [...this.joined], left: this.#left }
  }

  join(room: string, position: number): void {
    if (!this.joined.has(room)) this.joined.set(room, position)
  }

  leave(room: string, position: number): void {
    const after = this.joined.get(room) ?? position
    this.joined.delete(room)
    if (after < position && this.#left.push([room, after, position]) > maxLeft)
      this.#since = this.#left.shift()![2]
  }

  matches({ rooms, except }: Target, timestamp: number): boolean {
    const wasIn = (room: string): boolean =>
      (this.joined.get(room) ?? Infinity) < timestamp ||
      this.#left.some(([name, after, upTo]) => name === room && after < timestamp && timestamp <= upTo)
    return (rooms.length === 0 || rooms.some(wasIn)) && !except.some(wasIn)
  }

  /**
   * Applies the room changes after `position`.
   * @returns the socket's events; undefined if one is lost, or the socket was to be disconnected
   */
  replay(entries: readonly Entry[], position: number): unknown[][] | undefined {
    const decoder = new Decoder()
    const events: unknown[][] = []
    for (const entry of entries) {
      const { timestamp } = entry.raw
      const message = entry.message ?? decoder.take(entry.raw)
      if (message === null) return undefined
      entry.message = message
      if (message === undefined || !('to' in message) || !this.matches(message.to, timestamp)) continue
      if (message.kind === 'emit' && isRecoverable(message)) events.push(withOffset(message.packet, entry))
      if (['lost', 'gap', 'disconnect'].includes(message.kind)) return undefined
      if ((message.kind === 'join' || message.kind === 'leave') && timestamp > position)
        for (const room of message.rooms) this[message.kind](room, timestamp)
    }
    return events
  }
}
