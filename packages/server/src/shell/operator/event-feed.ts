/** What has happened to this server and its clients, for operators who watch: the last events, and those that come. */
import { randomBytes } from 'node:crypto'
import { besideOwnFields, type ServerEvent } from '@jwp/server/core'
import { isAboutClient } from '../client-event-limit.js'
import { wordsFor } from '../event-words.js'

/** Of about 200 bytes each. */
const maxKept = 1_000

/** One event as a line of JSON, with the fields that it has in the log. Undefined: the server ends. */
type Listener = (line: string | undefined) => void

export class EventFeed {
  /** Events about clients are many, and must not push out what happens to the tree. */
  readonly #kept = { clients: new Array<Kept>(), others: new Array<Kept>() }
  readonly #listeners = new Set<Listener>()
  /** With the count, it lets a reader who asks again tell what it has seen. */
  readonly #run = randomBytes(6).toString('hex')
  #count = 0

  /** @param server its name */
  constructor(private readonly server: () => string) {}

  record(event: ServerEvent): void {
    const kept = isAboutClient(event) ? this.#kept.clients : this.#kept.others
    const line = this.lineOf({ ...besideOwnFields(event), message: wordsFor(event) })
    kept.push({ place: this.#count, line })
    if (kept.length > maxKept) kept.shift()
    for (const listener of this.#listeners) listener(line)
  }

  /** With the fields that all events have. */
  lineOf(fields: object): string {
    const eventId = `${this.#run}.${++this.#count}`
    return `${JSON.stringify({ timestamp: new Date().toISOString(), server: this.server(), ...fields, eventId })}\n`
  }

  /** The last so many, oldest first. */
  last(count: number): readonly string[] {
    const { clients, others } = this.#kept
    const all = [...clients, ...others].sort((a, b) => a.place - b.place)
    return all.slice(Math.max(0, all.length - count)).map(({ line }) => line)
  }

  end(): void {
    for (const listener of this.#listeners) listener(undefined)
    this.#listeners.clear()
  }

  /** @returns ends it */
  follow(listener: Listener): () => void {
    this.#listeners.add(listener)
    return () => {
      this.#listeners.delete(listener)
    }
  }
}

interface Kept {
  /** In the order in which they happened. */
  readonly place: number
  readonly line: string
}
