/**
 * Sessions are saved as ordinary JWP messages, so that retention removes them. Each topic costs the broker memory, so
 * sessions are hashed onto 256 topics.
 */
import { Decoder } from './codec.js'
import type { Link } from './link.js'
import type { Message, SavedSession, SessionUpdate } from './messages.js'
import { Rooms } from './rooms.js'

export type Found = Omit<SavedSession, 'membership'> &
  Pick<Message, 'node' | 'request'> & { rooms: Rooms; atMs: number }

export const topicOfSession = (link: Link, key: string): string =>
  `${link.settings.prefix}/sessions/${key.slice(0, 2)}`

/** Follows one session through the history. */
export class SessionReader {
  #current: Found | undefined
  #after: string | number

  constructor(
    private readonly link: Link,
    private readonly key: string,
    sinceMs: number,
  ) {
    this.#after = Math.max(0, sinceMs)
  }

  /**
   * Reads the session's state since its latest recovery: the last save or, if there is none yet, the claim of the node
   * that was first to start that recovery. Undefined if the state cannot be determined.
   */
  async read(): Promise<Found | undefined> {
    const { connection, settings } = this.link
    const topic = topicOfSession(this.link, this.key)
    const decoder = new Decoder()
    for (let more = true; more;) {
      const signal = AbortSignal.timeout(settings.requestTimeoutMs)
      const page = await connection.history([topic, `${topic}/claims`], {
        after: this.#after,
        limit: 1_000,
        signal,
      })
      if (page.gap !== undefined) return undefined
      for (const raw of page.messages) {
        if (raw.activity['parts'] === 1 && !String(raw.activity['text']).includes(this.key)) continue
        const saved = decoder.take(raw)
        if (saved?.kind !== 'session' || saved.key !== this.key) continue
        const lead = saved.generation - (this.#current?.generation ?? -1)
        if ('changes' in saved) this.#update(saved, lead)
        else if (lead > 0 || (lead === 0 && saved.state !== 'claimed'))
          this.#current = { ...saved, rooms: new Rooms(saved.membership), atMs: raw.time.getTime() }
      }
      this.#after = page.cursor
      more = page.more
    }
    return this.#current
  }

  #update({ changes, changedData, position, positionSent }: SessionUpdate, lead: number): void {
    const current = this.#current
    if (lead !== 0 || current?.state !== 'connected') return
    for (const [kind, room, at] of changes) current.rooms[kind](room, at)
    Object.assign(current, { position, positionSent }, changedData && { data: changedData[0] })
  }
}
