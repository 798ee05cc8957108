/**
 * The online users, as reported by the servers. The full list arrives again after a failover or a merge, and the
 * program gets only the differences.
 */
import type { OnlineList } from './server-lines.js'

/**
 * The most names stored, equal to the most that a server lists. Changes for further users are reported but not stored.
 */
const maxNames = 4_096

export class OnlineUsers {
  readonly #names = new Set<string>()
  #isCut = false
  #wasListed = false

  get names(): ReadonlySet<string> {
    return this.#names
  }

  /** Whether `names` is incomplete because the list was truncated. */
  get isCut(): boolean {
    return this.#isCut
  }

  /** Applies one presence change. Returns whether it should be reported. */
  change(username: string, online: boolean): boolean {
    if (!online) return this.#names.delete(username) || this.#isCut
    if (this.#names.has(username)) return false
    if (this.#names.size < maxNames) this.#names.add(username)
    else this.#isCut = true
    return true
  }

  /** Replaces the whole list and returns the differences. The first list yields none. */
  replace({ names, isCut }: OnlineList): [username: string, online: boolean][] {
    const listed = new Set(names.slice(0, maxNames))
    const isMore = isCut || names.length > maxNames
    const gone = isMore ? [] : [...this.#names].filter((name) => !listed.has(name))
    const come = [...listed].filter((name) => !this.#names.has(name))
    const isNews = this.#wasListed
    this.#wasListed = true
    this.#isCut = isMore
    this.#names.clear()
    for (const name of listed) this.#names.add(name)
    if (!isNews) return []
    return [
      ...gone.map((name): [string, boolean] => [name, false]),
      ...come.map((name): [string, boolean] => [name, true]),
    ]
  }
}
