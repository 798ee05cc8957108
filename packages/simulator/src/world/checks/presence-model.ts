/**
 * A deliberately naive reference model of the presence table. It replays a log from its first entry, never undoes or
 * discards anything, and shares only the entry format with the server's code.
 */
import { AccountModel } from './account-model.js'
import type { ShadowLog } from './log-shadow.js'
import { jsonOf } from './read-bytes.js'

type LineagePosition = readonly (readonly [epoch: string, last: number])[]

interface ModelConnection {
  readonly home: string
  readonly number: number
  from: number
}

export interface ModelUser {
  connections: ModelConnection[]
  /** The user's last connection, if it was redirected. The user counts as online during the move. */
  onTheWayFrom?: string | undefined
  /** The log ranges in which the user was connected, oldest first. */
  readonly windows: { readonly after: number; upTo: number }[]
  /**
   * Log ranges in which the user was first recorded as offline, and which were later added to `windows`. That happens
   * when the log wrongly shows a connection as ended, and its server corrects that by logging the login again.
   */
  reopened?: { readonly after: number; readonly upTo: number }[]
  /** The index up to which the user has received its backlog. */
  cursor: number
  /**
   * The value of `cursor` before a new durable subscription moved it back. Connected periods that ended by this index
   * still count as delivered.
   */
  rewoundFrom?: number
  /** The index of the user's first login, or the first since it expired. No earlier message is pending for it. */
  since: number
  /** The log timestamp at which the user's last connection ended. */
  wentAt: number
  /** The durable subscriptions: each filter, and the log index after which it applies. */
  readonly durable: Map<string, number>
  /** The durable filters that keep their own log position, instead of advancing with `cursor`. */
  readonly held: Set<string>
}

interface ServerProgress {
  covers: number
  delivered: number
  behind: ReadonlyMap<number, number>
}

interface PresenceBody {
  readonly connections?: readonly (readonly [number, string])[]
  readonly again?: boolean
  readonly connection: number
  readonly moving?: boolean
  readonly recipient?: string
  readonly at: LineagePosition
  readonly server: string
  readonly upTo: number
  readonly behind: readonly (readonly [number, LineagePosition])[]
  readonly devices?: readonly (readonly [string, number])[]
  readonly device: string
  readonly filters: readonly string[]
  readonly after?: LineagePosition
  readonly cursors: readonly {
    readonly filter: string
    readonly after: LineagePosition
    readonly held?: boolean
    readonly from?: LineagePosition
  }[]
}

/** The string that identifies a user, or one of its devices, in log entries. */
export const recipientOf = (username: string, device: string | undefined): string =>
  device === undefined ? username : `${username}\n${device}`
export const userOf = (recipient: string): string => recipient.split('\n')[0]!

const aboutPresence = new Set(['login', 'logout', 'gone', 'delivered', 'durable', 'cursor'])

const maxWindows = 16

function pendingWindows({ windows, cursor, rewoundFrom = 0, since }: ModelUser): ModelUser['windows'] {
  return windows.filter(({ after, upTo }) => upTo > Math.max(cursor, rewoundFrom) && after >= since)
}

/**
 * If too many connected periods have undelivered messages, merges the two oldest. Messages between them become pending
 * too.
 */
function joinOldestWindows(user: ModelUser): void {
  const { windows } = user
  const pending = pendingWindows(user)
  if (pending.length <= maxWindows) return
  pending[0]!.upTo = pending[1]!.upTo
  windows.splice(windows.indexOf(pending[1]!), 1)
}

export class PresenceModel {
  /** The presence of each user and of each device. */
  readonly users = new Map<string, ModelUser>()
  /** The connected periods of devices that have expired. */
  readonly #forgotten = new Map<string, ModelUser['windows']>()
  /** The number of device expiries. */
  forgettings = 0
  #timestamp = 0
  /** By log index: the name whose account was deleted there. */
  readonly freed = new Map<number, string>()
  /** Every login that the log knows, in its order. */
  readonly logins: {
    readonly home: string
    readonly number: number
    readonly name: string
    readonly index: number
  }[] = []
  /** The index of each connection's first logout entry, by server and connection number. */
  readonly #logouts = new Map<string, number>()
  readonly #progressByServer = new Map<string, ServerProgress>()
  readonly #lastOfEpoch = new Map<string, number>()
  readonly #accounts = new AccountModel()

  /** @param upTo entries after it are not read */
  constructor(log: ShadowLog, upTo: number) {
    for (let index = 1; index <= upTo; index++) {
      const entry = log.entries[index - 1]!
      const { epoch, kind, publisher, body, timestamp } = entry
      const freed = this.#accounts.apply(entry)
      if (freed !== undefined) {
        this.freed.set(index, freed)
        this.#free(freed)
      }
      this.#lastOfEpoch.set(epoch, index)
      this.#timestamp = timestamp
      if (aboutPresence.has(kind)) this.#apply(kind, publisher, jsonOf(body) as PresenceBody, index)
    }
  }

  online(): string[] {
    const there = [...this.users].filter(
      ([, { connections, onTheWayFrom }]) => connections.length > 0 || onTheWayFrom !== undefined,
    )
    return [...new Set(there.map(([name]) => userOf(name)))]
  }

  /** The index up to which this connection has received messages, according to the log. */
  positionOf({ home, number, from }: ModelConnection): number {
    const data = this.#progressByServer.get(home)
    if (data === undefined || number > data.covers) return from
    return Math.max(from, data.behind.get(number) ?? data.delivered)
  }

  /** The index of this connection's logout entry. Infinity if there is none, even if its server was declared gone. */
  logoutOf({ home, number }: { readonly home: string; readonly number: number }): number {
    return this.#logouts.get(`${home} ${number}`) ?? Infinity
  }

  #apply(kind: string, publisher: string, data: PresenceBody, index: number): void {
    if (kind === 'login')
      for (const [number, name] of data.connections!) this.#login(publisher, number, name, data, index)
    else if (kind === 'logout') {
      const at = this.#resolve(data.at)
      const which = `${publisher} ${data.connection}`
      if (!this.#logouts.has(which)) this.#logouts.set(which, index)
      this.#end(
        index,
        at,
        ({ home, number }) => home === publisher && number === data.connection,
        data.moving,
      )
      // Record how far the connection had received messages, even if it was already removed because its server was
      // declared dead.
      const user = this.users.get(data.recipient ?? '')
      if (user !== undefined) user.cursor = Math.max(user.cursor, at)
    } else if (kind === 'gone' && data.connections !== undefined) {
      for (const [number, name] of data.connections)
        this.#endFailedMove(name, `${data.server} ${number}`, index)
      for (const [name, wentAt] of data.devices ?? []) this.#forget(name, wentAt)
    } else if (kind === 'gone') this.#end(index, 0, ({ home }) => home === data.server)
    else if (kind === 'durable') this.#subscribe(data)
    else if (kind === 'cursor') this.#moveCursors(data)
    else this.#delivered(publisher, data)
  }

  /** Forgets a deleted account, so that the name's next owner starts afresh. */
  #free(username: string): void {
    for (const name of this.users.keys()) if (userOf(name) === username) this.users.delete(name)
    const homes = new Set(this.#all().map(({ home }) => home))
    for (const home of [...this.#progressByServer.keys()])
      if (!homes.has(home)) this.#progressByServer.delete(home)
  }

  #moveCursors({ device, cursors }: PresenceBody): void {
    const user = this.users.get(device)
    if (user === undefined) return
    const delivered = Math.max(user.cursor, ...user.connections.map((each) => this.positionOf(each)))
    for (const { filter, after, held, from = [] } of cursors) {
      if ((user.durable.get(filter) ?? -1) < this.#resolve(from)) continue
      user.durable.set(filter, Math.max(user.durable.get(filter)!, this.#resolve(after)))
      if (held === true) user.held.add(filter)
      else if (this.#resolve(after) >= delivered) user.held.delete(filter)
    }
  }

  #subscribe({ device, filters, after }: PresenceBody): void {
    const user = this.users.get(device)
    if (user === undefined) return
    if (after === undefined) {
      for (const filter of filters) {
        user.durable.delete(filter)
        user.held.delete(filter)
      }
      return
    }
    const place = this.#resolve(after)
    const hadNoFilters = user.durable.size === 0
    const isNew = filters.some((filter) => !user.durable.has(filter))
    for (const filter of filters) if (!user.durable.has(filter)) user.durable.set(filter, place)
    // A new subscription can start at a lower log index than the device's login entry. If the device's delivery
    // position (`cursor`) is still at that entry, move it back, so that the subscription gets the messages in between.
    const lastLogin = user.windows.at(-1)!.after
    const isAtLogin = hadNoFilters
      ? user.cursor === pendingWindows(user)[0]?.after
      : user.cursor === lastLogin && lastLogin === user.since
    if (isNew && place < user.cursor && isAtLogin) {
      user.rewoundFrom = user.cursor
      user.cursor = place
      for (const connection of user.connections) connection.from = Math.min(connection.from, place)
    }
  }

  #login(home: string, number: number, name: string, { again }: PresenceBody, index: number): void {
    this.logins.push({ home, number, name, index })
    if (this.#accounts.isFree(userOf(name))) return
    const user = this.users.get(name)
    if (user === undefined) {
      const connections = [{ home, number, from: index }]
      const windows = [...(this.#forgotten.get(name) ?? []), { after: index, upTo: Infinity }]
      const durable = new Map<string, number>()
      this.users.set(name, {
        connections,
        windows,
        cursor: index,
        since: index,
        wentAt: 0,
        durable,
        held: new Set(),
      })
      return
    }
    if (this.#all().some((other) => other.home === home && other.number === number)) return
    const got = Math.max(user.cursor, ...user.connections.map((other) => this.positionOf(other)))
    const last = user.windows.at(-1)!
    if (user.connections.length === 0 && user.onTheWayFrom === undefined) {
      if (again === true) {
        ;(user.reopened ??= []).push({ after: last.upTo, upTo: index })
        last.upTo = Infinity
      } else user.windows.push({ after: index, upTo: Infinity })
      joinOldestWindows(user)
    }
    user.connections = [...user.connections, { home, number, from: got }]
    user.onTheWayFrom = undefined
  }

  #forget(name: string, wentAt: number): void {
    const user = this.users.get(name)
    if (user === undefined || user.connections.length > 0 || user.onTheWayFrom !== undefined) return
    if (user.wentAt !== wentAt) return
    this.#forgotten.set(name, user.windows)
    this.forgettings++
    this.users.delete(name)
  }

  #endFailedMove(name: string, from: string, index: number): void {
    const user = this.users.get(name)
    if (user?.onTheWayFrom !== from) return
    user.onTheWayFrom = undefined
    user.windows.at(-1)!.upTo = index
    user.wentAt = this.#timestamp
  }

  #end(index: number, at: number, isMeant: (connection: ModelConnection) => boolean, isMoving = false): void {
    for (const user of this.users.values())
      for (const connection of user.connections.filter(isMeant)) {
        user.cursor = Math.max(user.cursor, at, this.positionOf(connection))
        user.connections = user.connections.filter((other) => other !== connection)
        if (user.connections.length > 0) continue
        if (isMoving) user.onTheWayFrom = `${connection.home} ${connection.number}`
        else {
          user.windows.at(-1)!.upTo = index
          user.wentAt = this.#timestamp
        }
      }
    const homes = new Set(this.#all().map(({ home }) => home))
    for (const home of [...this.#progressByServer.keys()])
      if (!homes.has(home)) this.#progressByServer.delete(home)
  }

  #delivered(home: string, { upTo, at, behind }: PresenceBody): void {
    if (!this.#all().some((connection) => connection.home === home)) return
    const before = this.#progressByServer.get(home)
    this.#progressByServer.set(home, {
      covers: Math.max(upTo, before?.covers ?? 0),
      delivered: this.#resolve(at),
      behind: new Map(behind.map(([number, place]) => [number, this.#resolve(place)] as const)),
    })
  }

  #all(): ModelConnection[] {
    return [...this.users.values()].flatMap(({ connections }) => connections)
  }

  /** The last index that the given lineage has in common with this log. */
  #resolve(place: LineagePosition): number {
    for (const [epoch, last] of [...place].reverse()) {
      const ours = this.#lastOfEpoch.get(epoch)
      if (ours !== undefined) return Math.min(ours, last)
    }
    return 0
  }
}
