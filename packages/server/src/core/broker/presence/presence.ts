/**
 * Where each user is connected, and how far it has received the log: a table that is a pure function of the applied
 * log. So "connected when the message was sent" means the same everywhere: login before it, logout after it, in the
 * log.
 *
 * A device with a name has a row of its own, as if it were a user. Only who is online is asked of the user as a whole.
 */
import {
  asPublisherId,
  homeRowShape,
  presenceRowShape,
  isDevice,
  isOnline,
  maxDevicesPerUser,
  recipientOf,
  userOfRecipient,
  maxConnectionsPerUser,
  maxWindows,
  openEnd,
  type CursorBody,
  type DeliveredBody,
  type DurableBody,
  type GoneBody,
  type HomeRow,
  type LogEntry,
  LogRun,
  type LogIndex,
  type LoginBody,
  type LogoutBody,
  type LogPosition,
  type PresenceRow,
  type PresenceTable,
  type PublisherId,
  type Platform,
  type Timestamp,
} from '@jwp/protocol'
import {
  durableOf,
  rowWithCursors,
  rowWithDurable,
  rowWithoutDurable,
} from '../subscriptions/durable-filters.js'
import type { Directory } from '../accounts/directory.js'
import type { Restart } from '../../replication/log/log-projection.js'
import type { TableChanges, Tables } from '../../replication/storage/store-change.js'
import type { DroppedEntries, StoredTable, TableProjection } from '../projection.js'
import { presenceEntryOf, type PresenceEntry } from './presence-entries.js'
import { overlaid, PresenceSteps, type PresenceChange, type PresenceStep } from './presence-steps.js'
import type { Log } from '../../replication/log/log.js'

export interface PresenceNeeds {
  readonly platform: Platform
  readonly log: Pick<Log, 'lastOf'>
  /** A user is connected at this server, says the log. */
  readonly onLogin: (home: PublisherId) => void
  /** This server is gone, says the log, and its users with it. */
  readonly onGone: (home: PublisherId) => void
  /** This user, or device, is on the way from there to another server; undefined: it is not. */
  readonly onMoving: (recipient: string, from: PresenceRow['moving']) => void
  /** This device has been away since then; undefined: it is not. */
  readonly onAway: (device: string, since: Timestamp | undefined) => void
  readonly directory: Pick<Directory, 'freedAt' | 'isFree'>
  /** A name has no owner any more, or another one: servers say again who is connected to them under it. */
  readonly onFreed: () => void
  /** Clients were told of logins or logouts that did not happen, or happened later. */
  readonly onAnnouncedWasCut: () => void
}

type Connection = PresenceRow['connections'][number]

const none: Iterable<string> = []

/** Keys are `u` and a recipient, or `h` and a server. */
export const presenceTable: StoredTable<PresenceRow | HomeRow> = {
  name: 'presence',
  layout: 'map',
  label: 'presence',
  check: (value, key) => (key.startsWith('u') ? presenceRowShape : homeRowShape)(value, 'presence'),
  toRecords: ({ presence }) => prefixed<PresenceRow | HomeRow>(presence),
  fromRecords(records) {
    const users: PresenceTable['users'][number][] = []
    const homes: PresenceTable['homes'][number][] = []
    for (const [key, row] of records) {
      if (key.startsWith('u')) users.push([key.slice(1), row as PresenceRow])
      else homes.push([asPublisherId(key.slice(1)), row as HomeRow])
    }
    return { presence: { users, homes } }
  },
  writes: ({ presence }) => prefixed<PresenceRow | HomeRow | undefined>(presence),
}

function* prefixed<Row>({
  users,
  homes,
}: Record<'users' | 'homes', Iterable<readonly [string, Row]>>): Generator<readonly [string, Row]> {
  for (const [recipient, row] of users) yield [`u${recipient}`, row]
  for (const [home, row] of homes) yield [`h${home}`, row]
}

export class Presence implements TableProjection {
  readonly #needs: PresenceNeeds
  /** By user, and by device. */
  readonly #users = new Map<string, PresenceRow>()
  /** The rows of devices with names, by user. */
  readonly #devices = new Map<string, Set<string>>()
  readonly #homes = new Map<PublisherId, HomeRow>()
  /** Connected there: derived from the rows. */
  readonly #usersAt = new Map<PublisherId, Map<number, string>>()
  readonly #steps = new PresenceSteps()
  #online = 0
  #at: LogIndex = 0
  #step: PresenceStep = { index: 0, users: [], homes: [], changes: [] }
  /** Of the entry that is being applied. */
  #timestamp: Timestamp = 0

  constructor(needs: PresenceNeeds) {
    this.#needs = needs
  }

  /** Users that are connected somewhere, or on their way from one server to another. */
  get onlineCount(): number {
    return this.#online
  }

  /** Users and devices that it remembers, connected or not. */
  get rowCount(): number {
    return this.#users.size
  }

  /** The log position at which this is so: while entries are being applied, not the last of them. */
  get at(): LogIndex {
    return this.#at
  }

  /** Entries that can still be undone. */
  get stepCount(): number {
    return this.#steps.count
  }

  *online(): Generator<string> {
    for (const [recipient, row] of this.#users) {
      if (!isOnline(row)) continue
      const username = userOfRecipient(recipient)
      // Once, however many of its devices are.
      if (!this.#devices.has(username) || this.#onlineOf(username) === recipient) yield username
    }
  }

  /** Of a user, or a device. */
  row(recipient: string): PresenceRow | undefined {
    return this.#users.get(recipient)
  }

  /** The user, as what has no device, and each of its devices. */
  recipientsOf(username: string): readonly string[] {
    return [recipientOf(username), ...(this.#devices.get(username) ?? none)]
  }

  /** The user, or device, has got everything up to here, as far as the log knows. */
  deliveredTo(recipient: string): LogIndex {
    const row = this.#users.get(recipient)
    return row === undefined ? 0 : this.#cursorOf(row)
  }

  /** This device is known, or its user may have one more. */
  hasRoomFor(recipient: string): boolean {
    if (!isDevice(recipient) || this.#users.has(recipient)) return true
    return (this.#devices.get(userOfRecipient(recipient))?.size ?? 0) < maxDevicesPerUser
  }

  rows(): Iterable<readonly [recipient: string, row: PresenceRow]> {
    return this.#users
  }

  /** Servers that users are connected to. */
  homes(): Iterable<PublisherId> {
    return this.#usersAt.keys()
  }

  isHome(home: PublisherId): boolean {
    return this.#usersAt.has(home)
  }

  isConnected(home: PublisherId, number: number): boolean {
    return this.#usersAt.get(home)?.has(number) === true
  }

  connectionsAt(home: PublisherId): readonly number[] {
    return [...(this.#usersAt.get(home)?.keys() ?? [])]
  }

  /** Users that came or went with the entry at this position. */
  changesAt(index: LogIndex): readonly PresenceChange[] {
    return this.#steps.changesAt(index)
  }

  applyActivities({ count }: LogRun, first: LogIndex): void {
    this.#at = first + count - 1
  }

  apply(entry: LogEntry, index: LogIndex): void {
    this.#at = index
    const said = presenceEntryOf(entry, this.#needs.platform)
    const freed = this.#needs.directory.freedAt(index)
    if (said === undefined && freed === undefined) return
    this.#step = { index, users: [], homes: [], changes: [] }
    this.#timestamp = entry.timestamp
    if (said !== undefined) this.#say(said, entry.publisher, index)
    if (freed !== undefined) this.#forget(freed)
    this.#steps.add(this.#step)
  }

  #say(said: PresenceEntry, home: PublisherId, index: LogIndex): void {
    switch (said.kind) {
      case 'login':
        this.#login(home, said.body, index)
        this.#needs.onLogin(home)
        break
      case 'logout':
        this.#logout(home, said.body, index)
        break
      case 'gone':
        this.#gone(said.body, index)
        if (said.body.connections === undefined) this.#needs.onGone(said.body.server)
        break
      case 'delivered':
        this.#delivered(home, said.body, index)
        break
      case 'durable':
        this.#subscribe(said.body, index)
        break
      case 'cursor':
        this.#moveCursors(said.body, index)
        break
    }
  }

  /** Nothing is owed to whoever has this name next. */
  #forget(username: string): void {
    for (const recipient of this.recipientsOf(username)) {
      const row = this.#users.get(recipient)
      if (row === undefined) continue
      this.#change(recipient, undefined)
      for (const [home] of row.connections)
        if (!this.#usersAt.has(home) && this.#homes.has(home)) this.#changeHome(home, undefined)
    }
    this.#needs.onFreed()
  }

  /** Users whose logins or logouts after `end` were sent to clients: their present state must be sent again. */
  cutTo(end: LogIndex): void {
    let wasTold = false
    this.#at = Math.min(this.#at, end)
    for (const step of this.#steps.cutTo(end)) {
      wasTold ||= step.changes.length > 0
      for (const [recipient, row] of step.users.reverse()) this.#put(recipient, row)
      for (const [home, row] of step.homes.reverse()) this.#putHome(home, row)
    }
    if (wasTold) this.#needs.onAnnouncedWasCut()
  }

  /** Entries up to here will not be cut, nor read again. */
  settle(index: LogIndex): void {
    this.#steps.settle(index)
  }

  /** The table as it was at `index`. */
  tableAt(index: LogIndex): PresenceTable {
    return overlaid(this.#users, this.#homes, this.#steps.before(index))
  }

  /** The rows that entries up to `index` changed since the last `settle`, as they were there. */
  changesUpTo(index: LogIndex): TableChanges['presence'] {
    const touched = this.#steps.touchedUpTo(index)
    if (touched.users.size === 0 && touched.homes.size === 0) return { users: [], homes: [] }
    const before = this.#steps.before(index)
    return {
      users: [...touched.users].map((name) => [
        name,
        before.users.has(name) ? before.users.get(name) : this.#users.get(name),
      ]),
      homes: [...touched.homes].map((home) => [
        home,
        before.homes.has(home) ? before.homes.get(home) : this.#homes.get(home),
      ]),
    }
  }

  snapshotAt(index: LogIndex): Partial<Tables> {
    return { presence: this.tableAt(index) }
  }

  changesFor({ upTo }: DroppedEntries, { presence }: Partial<TableChanges>): Partial<TableChanges> {
    const { users, homes } = this.changesUpTo(upTo)
    return {
      presence: {
        users: [...(presence?.users ?? []), ...users],
        homes: [...(presence?.homes ?? []), ...homes],
      },
    }
  }

  restart({ base: { presence, index } }: Restart): void {
    const { users, homes } = presence
    this.#at = index
    this.#steps.clear()
    for (const recipient of [...this.#users.keys()]) this.#put(recipient, undefined)
    this.#homes.clear()
    for (const [recipient, row] of users) this.#put(recipient, row)
    for (const [home, row] of homes) this.#homes.set(home, row)
  }

  #login(home: PublisherId, { connections, again }: LoginBody, index: LogIndex): void {
    for (const [number, recipient] of connections) {
      if (this.isConnected(home, number) || this.#needs.directory.isFree(userOfRecipient(recipient))) continue
      const before = this.#users.get(recipient)
      if (before === undefined) {
        if (!this.hasRoomFor(recipient)) continue
        this.#change(recipient, {
          cursor: index,
          windows: [[index, openEnd]],
          connections: [[home, number, index]],
        })
        continue
      }
      if (before.connections.length >= maxConnectionsPerUser) continue
      // Other connections of this user may be dead, and no server has noticed: only what they have certainly received
      // counts.
      const from = this.#cursorOf(before)
      this.#change(recipient, {
        cursor: before.cursor,
        windows: isOnline(before) ? before.windows : opened(before, again === true, index),
        connections: [...before.connections, [home, number, from]],
        ...durableOf(before),
      })
    }
  }

  #logout(home: PublisherId, body: LogoutBody, index: LogIndex): void {
    const { connection, at, moving = false } = body
    const delivered = this.#resolve(at, index)
    const recipient = this.#usersAt.get(home)?.get(connection)
    if (recipient !== undefined) this.#disconnect(recipient, home, connection, delivered, index, moving)
    else if (body.recipient !== undefined) this.#received(body.recipient, delivered)
  }

  /** By a connection that the log has given up: its server was declared gone, and is not. */
  #received(recipient: string, delivered: LogIndex): void {
    const row = this.#users.get(recipient)
    if (row === undefined || row.cursor >= delivered) return
    this.#change(recipient, { ...row, cursor: delivered, windows: windowsAfter(row.windows, delivered) })
  }

  #gone({ server, connections, devices = [] }: GoneBody, index: LogIndex): void {
    // One that has come back since, or has gone again, is not meant.
    for (const [recipient, since] of devices)
      if (this.#users.get(recipient)?.awaySince === since) this.#change(recipient, undefined)
    if (connections !== undefined) {
      for (const [number, recipient] of connections) this.#strayed(recipient, server, number, index)
      return
    }
    for (const [number, recipient] of [...(this.#usersAt.get(server) ?? [])])
      this.#disconnect(recipient, server, number, 0, index)
  }

  /** A user that was sent to another server has not arrived. One that has, or has moved again since, is not meant. */
  #strayed(recipient: string, home: PublisherId, number: number, index: LogIndex): void {
    const row = this.#users.get(recipient)
    if (row?.moving?.[0] !== home || row.moving[1] !== number) return
    const windows = closed(row, index)
    this.#change(recipient, {
      ...{ cursor: row.cursor, windows, connections: [] },
      ...durableOf(row),
      ...this.#awayFromNow(recipient),
    })
  }

  #subscribe({ device, filters, after }: DurableBody, index: LogIndex): void {
    const row = this.#users.get(device)
    if (row === undefined || !isDevice(device)) return
    const changed =
      after === undefined
        ? rowWithoutDurable(row, filters)
        : rowWithDurable(row, filters, this.#resolve(after, index))
    this.#change(device, changed)
  }

  #moveCursors({ device, cursors }: CursorBody, index: LogIndex): void {
    const row = this.#users.get(device)
    if (row === undefined) return
    const resolved = cursors.map(({ filter, after, held }) => ({
      filter,
      after: this.#resolve(after, index),
      isHeld: held === true,
    }))
    this.#change(device, rowWithCursors(row, resolved, this.#cursorOf(row)))
  }

  /** Only a device can be forgotten. */
  #awayFromNow(recipient: string): Pick<PresenceRow, 'awaySince'> {
    return isDevice(recipient) ? { awaySince: this.#timestamp } : {}
  }

  #delivered(home: PublisherId, { upTo, at, behind }: DeliveredBody, index: LogIndex): void {
    if (!this.#usersAt.has(home)) return
    const before = this.#homes.get(home)
    // Unknown: that term was cut. What was delivered of it is delivered again, rather than never.
    this.#changeHome(home, {
      covers: Math.max(upTo, before?.covers ?? 0),
      // Not the highest that was ever said: connections that are newly spoken of may not have got that far.
      delivered: this.#resolve(at, index),
      behind: behind.map(([number, position]) => [number, this.#resolve(position, index)] as const),
    })
  }

  #disconnect(
    recipient: string,
    home: PublisherId,
    number: number,
    delivered: LogIndex,
    index: LogIndex,
    isMoving = false,
  ): void {
    const row = this.#users.get(recipient)!
    const connection = row.connections.find(([other, its]) => other === home && its === number)
    if (connection === undefined) return
    const cursor = Math.max(row.cursor, delivered, this.#positionOf(connection))
    const connections = row.connections.filter((other) => other !== connection)
    // Until it is elsewhere it counts as connected: its backlog grows meanwhile, and no client is told that it has
    // gone.
    const moving = isMoving && connections.length === 0 ? { moving: [home, number] as const } : {}
    const isThere = isOnline({ ...row, connections, ...moving })
    const windows = isThere ? row.windows : closed(row, index)
    this.#change(recipient, {
      cursor,
      windows: windowsAfter(windows, cursor),
      connections,
      ...moving,
      ...durableOf(row),
      ...(isThere ? {} : this.#awayFromNow(recipient)),
    })
    if (!this.#usersAt.has(home) && this.#homes.has(home)) this.#changeHome(home, undefined)
  }

  /** The backlog of this user was delivered up to here, as far as the log knows. */
  #cursorOf(row: PresenceRow): LogIndex {
    let cursor = row.cursor
    for (const connection of row.connections) cursor = Math.max(cursor, this.#positionOf(connection))
    return cursor
  }

  #positionOf([home, number, from]: Connection): LogIndex {
    const said = this.#homes.get(home)
    if (said === undefined || number > said.covers) return from
    const behind = said.behind.find(([its]) => its === number)
    return Math.max(from, behind?.[1] ?? said.delivered)
  }

  #resolve(position: LogPosition, index: LogIndex): LogIndex {
    for (let i = position.length - 1; i >= 0; i--) {
      const [epoch, last] = position[i]!
      const ours = this.#needs.log.lastOf(epoch, index)
      if (ours !== undefined) return Math.min(last, ours)
    }
    return 0
  }

  #change(recipient: string, row: PresenceRow | undefined): void {
    this.#step.users.push([recipient, this.#users.get(recipient)])
    const change = this.#put(recipient, row)
    if (change !== undefined) this.#step.changes.push(change)
  }

  /** What of this user is online: itself, or the first of its devices that is; undefined: nothing. */
  #onlineOf(username: string): string | undefined {
    const itself = recipientOf(username)
    if (this.#isThere(itself)) return itself
    for (const device of this.#devices.get(username) ?? none) if (this.#isThere(device)) return device
    return undefined
  }

  #isThere(recipient: string): boolean {
    const row = this.#users.get(recipient)
    return row !== undefined && isOnline(row)
  }

  #changeHome(home: PublisherId, row: HomeRow | undefined): void {
    this.#step.homes.push([home, this.#homes.get(home)])
    this.#putHome(home, row)
  }

  /** @returns whether its user has come or gone with that */
  #put(recipient: string, row: PresenceRow | undefined): PresenceChange | undefined {
    const username = userOfRecipient(recipient)
    const wasOnline = this.#onlineOf(username) !== undefined
    const old = this.#users.get(recipient)
    const after = row?.connections ?? []
    for (const [home, number] of old?.connections ?? []) {
      const there = this.#usersAt.get(home)
      there?.delete(number)
      if (there?.size === 0) this.#usersAt.delete(home)
    }
    for (const [home, number] of after) {
      const there = this.#usersAt.get(home) ?? new Map<number, string>()
      this.#usersAt.set(home, there.set(number, recipient))
    }
    this.#needs.onMoving(recipient, row?.moving)
    if (row === undefined) this.#users.delete(recipient)
    else this.#users.set(recipient, row)
    if (isDevice(recipient)) this.#putDevice(username, recipient, row)
    const online = this.#onlineOf(username) !== undefined
    if (online === wasOnline) return undefined
    this.#online += online ? 1 : -1
    return { username, online }
  }

  #putDevice(username: string, device: string, row: PresenceRow | undefined): void {
    const devices = this.#devices.get(username) ?? new Set<string>()
    if (row === undefined) devices.delete(device)
    else devices.add(device)
    if (devices.size === 0) this.#devices.delete(username)
    else this.#devices.set(username, devices)
    this.#needs.onAway(device, row?.awaySince)
  }

  #putHome(home: PublisherId, row: HomeRow | undefined): void {
    if (row === undefined) this.#homes.delete(home)
    else this.#homes.set(home, row)
  }
}

/** Those with something that is not delivered yet. */
function windowsAfter(windows: PresenceRow['windows'], cursor: LogIndex): PresenceRow['windows'] {
  return windows.filter(([, upTo]) => upTo === openEnd || upTo > cursor)
}

function closed({ windows }: PresenceRow, index: LogIndex): PresenceRow['windows'] {
  return windows.map(([after, upTo]) => [after, upTo === openEnd ? index : upTo] as const)
}

/** The windows of a user who comes back. `again`: it was never away, it only seemed so. */
function opened({ windows, cursor }: PresenceRow, again: boolean, index: LogIndex): PresenceRow['windows'] {
  const last = windows.at(-1)
  if (again) return [...windows.slice(0, -1), [last?.[0] ?? cursor, openEnd]]
  const all = [...windows, [index, openEnd] as const]
  if (all.length <= maxWindows) return all
  // What lay between the two oldest counts as backlog: better a little too much than a table without bound.
  return [[all[0]![0], all[1]![1]], ...all.slice(2)]
}
