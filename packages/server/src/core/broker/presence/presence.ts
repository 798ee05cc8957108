/**
 * Projection of each user's connections and consumer offset. "Connected when the message was sent" thus means the same
 * on all servers: the message lies between the login and the logout in the log.
 *
 * A named device has its own row; only online status is per user.
 */
import {
  asPublisherId,
  homeRowShape,
  presenceRowShape,
  type HomeRow,
  type LogEntry,
  type LogIndex,
  type LogPosition,
  type LogRun,
  type Platform,
  type PresenceRow,
  type PresenceTable,
  type PublisherId,
} from '@jwp/protocol'
import type { Restart } from '../../replication/log/log-projection.js'
import type { Log } from '../../replication/log/log.js'
import type { TableChanges, Tables } from '../../replication/storage/store-change.js'
import type { Directory } from '../accounts/directory.js'
import type { DroppedEntries, StoredTable, TableProjection } from '../projection.js'
import { applyGone, applyLogin, applyLogout, forgetUser } from './connection-entries.js'
import { applyDelivered, cursorOf } from './consumer-offsets.js'
import { applyCursors, applyDurable } from './durable-entries.js'
import type { PresenceEdit } from './presence-edit.js'
import { presenceEntryOf, type PresenceEntry } from './presence-entries.js'
import { PresenceState, type PresenceStateNeeds } from './presence-state.js'

export interface PresenceNeeds extends PresenceStateNeeds {
  readonly platform: Platform
  readonly log: Pick<Log, 'lastOf'>
  /** A login at this server was applied. */
  readonly onLogin: (home: PublisherId) => void
  /** This server and its users were declared gone. */
  readonly onGone: (home: PublisherId) => void
  readonly directory: Pick<Directory, 'freedAt' | 'isFree'>
  /** A name lost or changed its owner, so servers must republish their connections under it. */
  readonly onFreed: () => void
  /** Logins or logouts that clients were notified of have been truncated. */
  readonly onAnnouncedWasCut: () => void
}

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

export class Presence extends PresenceState implements TableProjection {
  readonly #needs: PresenceNeeds
  #at: LogIndex = 0

  constructor(needs: PresenceNeeds) {
    super(needs)
    this.#needs = needs
  }

  /** The index that the table reflects; it trails the applied index during a batch. */
  get at(): LogIndex {
    return this.#at
  }

  /** The consumer offset of a user or device, as far as the log knows. */
  deliveredTo(recipient: string): LogIndex {
    const row = this.row(recipient)
    return row === undefined ? 0 : cursorOf(this, row)
  }

  applyActivities({ count }: LogRun, first: LogIndex): void {
    this.#at = first + count - 1
  }

  apply(entry: LogEntry, index: LogIndex): void {
    this.#at = index
    const parsed = presenceEntryOf(entry, this.#needs.platform)
    const freed = this.#needs.directory.freedAt(index)
    if (parsed === undefined && freed === undefined) return
    this.record(index, ({ setRow, setHome }) => {
      const resolve = (position: LogPosition): LogIndex => this.#resolve(position, index)
      const edit: PresenceEdit = { state: this, index, timestamp: entry.timestamp, setRow, setHome, resolve }
      if (parsed !== undefined) this.#dispatch(edit, parsed, entry.publisher)
      if (freed === undefined) return
      forgetUser(edit, freed)
      this.#needs.onFreed()
    })
  }

  truncateTo(end: LogIndex): void {
    this.#at = Math.min(this.#at, end)
    if (this.undoAfter(end)) this.#needs.onAnnouncedWasCut()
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
    this.#at = index
    this.replace(presence)
  }

  #dispatch(edit: PresenceEdit, { kind, body }: PresenceEntry, home: PublisherId): void {
    switch (kind) {
      case 'login':
        applyLogin(edit, home, body, this.#needs.directory)
        return this.#needs.onLogin(home)
      case 'logout':
        return applyLogout(edit, home, body)
      case 'gone':
        applyGone(edit, body)
        if (body.connections === undefined) this.#needs.onGone(body.server)
        return
      case 'delivered':
        return applyDelivered(edit, home, body)
      case 'durable':
        return applyDurable(edit, body)
      case 'cursor':
        return applyCursors(edit, body)
    }
  }

  #resolve(position: LogPosition, index: LogIndex): LogIndex {
    for (let i = position.length - 1; i >= 0; i--) {
      const [epoch, last] = position[i]!
      const ours = this.#needs.log.lastOf(epoch, index)
      if (ours !== undefined) return Math.min(last, ours)
    }
    return 0
  }
}
