/** The rows of the presence table, the indexes derived from them, and the undo log. */
import {
  isDevice,
  isOnline,
  maxDevicesPerUser,
  recipientOf,
  userOfRecipient,
  type HomeRow,
  type LogIndex,
  type PresenceRow,
  type PresenceTable,
  type PublisherId,
  type Timestamp,
} from '@jwp/protocol'
import type { TableChanges } from '../../table-changes.js'
import { heapCosts } from '../quotas/heap-costs.js'
import { Usage } from '../quotas/usage.js'
import { overlaid, PresenceSteps, type PresenceChange, type PresenceStep } from './presence-steps.js'

export interface PresenceStateNeeds {
  /** This user or device is moving from there to another server; undefined: it is not. */
  readonly onMoving: (recipient: string, from: PresenceRow['moving']) => void
  /** This device has been offline since then; undefined: it is not. */
  readonly onAway: (device: string, since: Timestamp | undefined) => void
}

/** Writes rows on behalf of one log entry, so that the entry can be undone. Undefined deletes the row. */
export interface PresenceWriter {
  readonly setRow: (recipient: string, row: PresenceRow | undefined) => void
  readonly setHome: (home: PublisherId, row: HomeRow | undefined) => void
}

const none: Iterable<string> = []

export class PresenceState {
  readonly #needs: PresenceStateNeeds
  /** The heap that each user's devices and their durable subscriptions take. */
  readonly usage = new Usage()
  /** A running total of the lists in the rows that undo steps hold. */
  copiedBytes = 0
  /** By user or device. */
  readonly #users = new Map<string, PresenceRow>()
  /** Named devices, by user. */
  readonly #devices = new Map<string, Set<string>>()
  readonly #homes = new Map<PublisherId, HomeRow>()
  /** Connections by server, derived from the rows. */
  readonly #usersAt = new Map<PublisherId, Map<number, string>>()
  readonly #steps = new PresenceSteps()
  #online = 0

  constructor(needs: PresenceStateNeeds) {
    this.#needs = needs
  }

  /** Users that are connected or moving between servers. */
  get onlineCount(): number {
    return this.#online
  }

  /** Users and devices, online or not. */
  get rowCount(): number {
    return this.#users.size
  }

  /** Entries that can still be undone. */
  get stepCount(): number {
    return this.#steps.count
  }

  *online(): Generator<string> {
    for (const [recipient, row] of this.#users) {
      if (!isOnline(row)) continue
      const username = userOfRecipient(recipient)
      // Once per user, regardless of devices.
      if (!this.#devices.has(username) || this.#onlineOf(username) === recipient) yield username
    }
  }

  row(recipient: string): PresenceRow | undefined {
    return this.#users.get(recipient)
  }

  /** The user's unnamed recipient and each named device. */
  recipientsOf(username: string): readonly string[] {
    return [recipientOf(username), ...(this.#devices.get(username) ?? none)]
  }

  /** Whether the recipient exists or fits within the device limit. */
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

  /** Users that went online or offline at this index. */
  changesAt(index: LogIndex): readonly PresenceChange[] {
    return this.#steps.changesAt(index)
  }

  recipientAt(home: PublisherId, number: number): string | undefined {
    return this.#usersAt.get(home)?.get(number)
  }

  /** The consumer offsets that this server has logged for its connections. */
  homeRow(home: PublisherId): HomeRow | undefined {
    return this.#homes.get(home)
  }

  /** Discards undo steps up to `index`, which will not be truncated or read again. */
  settle(index: LogIndex): void {
    this.#steps.settle(index)
  }

  /** The table as it was at `index`. */
  tableAt(index: LogIndex): PresenceTable {
    return overlaid(this.#users, this.#homes, this.#steps.before(index))
  }

  /** The rows changed between the last `settle` and `index`, as of `index`. */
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

  /** Runs `write` as the effect of the entry at `index`. */
  protected record(index: LogIndex, write: (writer: PresenceWriter) => void): void {
    const step: PresenceStep = { index, users: [], homes: [], changes: [] }
    write({
      setRow: (recipient, row) => {
        step.users.push([recipient, this.#users.get(recipient)])
        this.copiedBytes += copiedBytesOf(row)
        const change = this.#put(recipient, row)
        if (change !== undefined) step.changes.push(change)
      },
      setHome: (home, row) => {
        step.homes.push([home, this.#homes.get(home)])
        this.#putHome(home, row)
      },
    })
    this.#steps.add(step)
  }

  /** @returns whether an undone entry had brought a user online or offline */
  protected undoAfter(end: LogIndex): boolean {
    let wasAnnounced = false
    for (const step of this.#steps.truncateTo(end)) {
      wasAnnounced ||= step.changes.length > 0
      for (const [recipient, row] of step.users.reverse()) this.#put(recipient, row)
      for (const [home, row] of step.homes.reverse()) this.#putHome(home, row)
    }
    return wasAnnounced
  }

  protected replace({ users, homes }: PresenceTable): void {
    this.#steps.clear()
    for (const recipient of [...this.#users.keys()]) this.#put(recipient, undefined)
    this.#homes.clear()
    for (const [recipient, row] of users) this.#put(recipient, row)
    for (const [home, row] of homes) this.#homes.set(home, row)
  }

  /** The user's first online recipient, if any. */
  #onlineOf(username: string): string | undefined {
    const itself = recipientOf(username)
    if (this.#isOnline(itself)) return itself
    for (const device of this.#devices.get(username) ?? none) if (this.#isOnline(device)) return device
    return undefined
  }

  #isOnline(recipient: string): boolean {
    const row = this.#users.get(recipient)
    return row !== undefined && isOnline(row)
  }

  /** @returns the change, if the user went online or offline */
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
    if (old === undefined || row === undefined || old.durable !== row.durable)
      this.usage.add(username, deviceBytes(recipient, row) - deviceBytes(recipient, old))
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

function deviceBytes(recipient: string, row: PresenceRow | undefined): number {
  if (row === undefined || !isDevice(recipient)) return 0
  return (row.durable ?? []).reduce(
    (sum, [filter]) => sum + heapCosts.durableFilter(filter),
    heapCosts.device(recipient),
  )
}

const copiedBytesOf = (row: PresenceRow | undefined): number =>
  row === undefined
    ? 0
    : 200 + 64 * (row.durable?.length ?? 0) + 8 * (row.connections.length + row.windows.length)
