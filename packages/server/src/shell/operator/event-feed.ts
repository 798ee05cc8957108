/** The events of this server and its clients, for operators: keeps the recent ones, and streams new ones. */
import { randomBytes } from 'node:crypto'
import { besideOwnFields, type ServerEvent } from '@jwp/server/core'
import { isAboutClient } from '../logging/client-event-limit.js'
import { describeEvent } from '../logging/describe-event.js'

/** The number of events kept per category, at about 200 bytes each. */
const maxKept = 1_000

/** Receives each event as a JSON line with the same fields as in the log, and undefined when the server shuts down. */
type Listener = (line: string | undefined) => void

export class EventFeed {
  /** Client events are kept separately, since they are frequent and would push out the events about the tree. */
  readonly #kept = { clients: new Array<Kept>(), others: new Array<Kept>() }
  readonly #listeners = new Set<Listener>()
  /** A random prefix of event ids. The ids let a reader that reconnects skip the events that it has seen. */
  readonly #run = randomBytes(6).toString('hex')
  #count = 0

  /** @param server returns this server's name */
  constructor(private readonly server: () => string) {}

  record(event: ServerEvent): void {
    const kept = isAboutClient(event) ? this.#kept.clients : this.#kept.others
    const line = this.lineOf({ ...besideOwnFields(event), message: describeEvent(event) })
    kept.push({ sequence: this.#count, line })
    if (kept.length > maxKept) kept.shift()
    for (const listener of this.#listeners) listener(line)
  }

  /** Formats an event as a JSON line, and adds the fields that all events have. */
  lineOf(fields: object): string {
    const eventId = `${this.#run}.${++this.#count}`
    return `${JSON.stringify({ timestamp: new Date().toISOString(), server: this.server(), ...fields, eventId })}\n`
  }

  /** The last `count` events, oldest first. */
  last(count: number): readonly string[] {
    const { clients, others } = this.#kept
    const all = [...clients, ...others].sort((a, b) => a.sequence - b.sequence)
    return all.slice(Math.max(0, all.length - count)).map(({ line }) => line)
  }

  end(): void {
    for (const listener of this.#listeners) listener(undefined)
    this.#listeners.clear()
  }

  /** @returns a function that removes the listener */
  follow(listener: Listener): () => void {
    this.#listeners.add(listener)
    return () => {
      this.#listeners.delete(listener)
    }
  }
}

interface Kept {
  /** The event's sequence number. */
  readonly sequence: number
  readonly line: string
}
