/**
 * The online users, as reported by the servers. The full list arrives again after a failover or a merge, and the
 * program gets only the differences.
 */
import type { OnlineList } from '../common/server-lines.js'

/**
 * The most names stored, equal to the most that a server lists. Changes for further users are reported but not stored.
 */
const maxNames = 4_096

export class OnlineUsers {
  readonly #names = new Set<string>()
  #isTruncated = false
  #wasListed = false

  get names(): ReadonlySet<string> {
    return this.#names
  }

  /** Whether `names` is incomplete because the list was truncated. */
  get isCut(): boolean {
    return this.#isTruncated
  }

  /** Applies one presence change. Returns whether it should be reported. */
  change(username: string, online: boolean): boolean {
    if (!online) return this.#names.delete(username) || this.#isTruncated
    if (this.#names.has(username)) return false
    if (this.#names.size < maxNames) this.#names.add(username)
    else this.#isTruncated = true
    return true
  }

  /** Replaces the whole list and returns the differences. The first list yields none. */
  replace({ names, isCut }: OnlineList): [username: string, online: boolean][] {
    const listed = new Set(names.slice(0, maxNames))
    const isMore = isCut || names.length > maxNames
    const gone = isMore ? [] : [...this.#names].filter((name) => !listed.has(name))
    const come = [...listed].filter((name) => !this.#names.has(name))
    const isUpdate = this.#wasListed
    this.#wasListed = true
    this.#isTruncated = isMore
    this.#names.clear()
    for (const name of listed) this.#names.add(name)
    if (!isUpdate) return []
    return [
      ...gone.map((name): [string, boolean] => [name, false]),
      ...come.map((name): [string, boolean] => [name, true]),
    ]
  }
}
