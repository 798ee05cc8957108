/** Which users are connected, for programs that want to know. */
import type { ClientOptions } from '../common/options.js'
import { OnlineUsers } from './online-users.js'
import type { LogProgress } from '../positions/log-progress.js'
import type { Outbox } from '../common/outbox.js'
import { presenceOf, type Fields, type OnlineList } from '../common/server-lines.js'
import type { ServerSearch } from '../connection/server-search.js'

export interface PresenceNeeds {
  readonly options: Pick<ClientOptions, 'presence'>
  readonly outbox: Pick<Outbox, 'report'>
  readonly search: Pick<ServerSearch, 'leave'>
  readonly progress: Pick<LogProgress, 'arrivedAt' | 'confirmIfDue'>
}

export class Presence {
  readonly #needs: PresenceNeeds
  readonly #online = new OnlineUsers()
  #isDenied = false

  constructor(needs: PresenceNeeds) {
    this.#needs = needs
  }

  get names(): ReadonlySet<string> {
    return this.#online.names
  }

  /** Whether the list of online users is truncated. */
  get isCut(): boolean {
    return this.#online.isCut
  }

  changed(fields: Fields): void {
    const { options, outbox, search, progress } = this.#needs
    if (!options.presence) return
    const line = presenceOf(fields)
    if (line === undefined) return search.leave('a presence event without a log index')
    progress.arrivedAt(line)
    progress.confirmIfDue()
    const { username, online, timestamp } = line
    if (this.#online.change(username, online))
      outbox.report({ event: 'presence', username, online, timestamp })
  }

  /** Applies a list of the online users, which may be truncated. */
  listed(list: OnlineList | undefined): void {
    const { options, outbox } = this.#needs
    if (list === undefined || !options.presence) return
    if (list.isDenied === true && !this.#isDenied) {
      const info = 'no permission to read presence: an ACL rule must allow subscribing to $presence'
      outbox.report({ event: 'warning', code: 'presence-denied', info })
    }
    this.#isDenied = list.isDenied === true
    for (const [username, online] of this.#online.replace(list))
      outbox.report({ event: 'presence', username, online, timestamp: undefined })
  }
}
