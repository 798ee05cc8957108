/** A log entry, before and after the root has assigned its position. */
import type { Epoch, PublisherId, Timestamp } from './ids.js'
import type { RetainMark } from './retained.js'

/**
 * The kinds of entries. Bodies are UTF-8, and a type name means the JSON of that type.
 * - `activity`: the complete ACTIVITY_BROADCAST line, with its newline.
 * - `register`: a `RegisterBody`.
 * - `barrier`: no body. A server waits for one to catch up with the log, as for a login with an unknown name.
 *   From a client, it replaces the withdrawn message with this number, so that later ones can follow.
 * - `skip`: `[publisher, n]` pairs. Entries up to these numbers were in a part of the log that this tree never
 *   had and that its only holders have dropped. Later numbers may follow.
 * - `expire`: pairs as in `skip`. Publishers that were idle for the session lifetime are forgotten, unless
 *   they have since passed these numbers.
 * - `keep`: a list of publishers that are idle but still alive.
 * - `login`: a `LoginBody`. These users are connected to the publishing server.
 * - `logout`: a `LogoutBody`. A user has disconnected, at a given log position.
 * - `gone`: a `GoneBody`. A server has left the tree, and its clients with it.
 * - `delivered`: a `DeliveredBody`. The log positions of a server's clients.
 * - `resumed`: a `ResumedBody`. Clients have resumed their sessions on the publishing server.
 * - `access`: an `AccessBody`. An operator has changed an ACL rule.
 * - `durable`: a `DurableBody`. A device's durable subscriptions.
 * - `level`: a `LevelBody`. From here on, the log may contain the kinds of this feature level.
 * - `account`: an `AccountBody`. An operator or the user has changed an account.
 * - `cursor`: a `CursorBody`. The positions of a device's individual durable subscriptions.
 * - `policy`: a `PolicyBody`. A retention policy is set or removed.
 * - `purge`: a `PurgeBody`. Matching messages up to a timestamp are deleted.
 * - `retained`: a retained message, or its removal, from the other side of a long partition. Not delivered.
 * - `session`: a list of operations on persistent sessions.
 * - `group`: a list of operations on consumer groups.
 * - `rule`: like `access`, for a rule that servers below feature level 4 would misread; or reset rules to forget.
 * - `marker`: no body and no publisher. It opens each epoch, so that stale log tails in the tree are truncated.
 */
export type EntryKind =
  | 'activity'
  | 'register'
  | 'barrier'
  | 'marker'
  | 'skip'
  | 'expire'
  | 'keep'
  | 'login'
  | 'logout'
  | 'gone'
  | 'delivered'
  | 'resumed'
  | 'access'
  | 'durable'
  | 'level'
  | 'account'
  | 'cursor'
  | 'policy'
  | 'purge'
  | 'retained'
  | 'session'
  | 'group'
  | 'rule'

/** A kind's index is its number on the wire, so only append. A new kind needs a new feature level (`levels.ts`). */
export const entryKinds: readonly EntryKind[] = [
  'activity',
  'register',
  'barrier',
  'marker',
  'skip',
  'expire',
  'keep',
  'login',
  'logout',
  'gone',
  'delivered',
  'resumed',
  'access',
  'durable',
  'level',
  'account',
  'cursor',
  'policy',
  'purge',
  'retained',
  'session',
  'group',
  'rule',
]

/**
 * An entry that has no log position yet. (publisher, n) identifies it, and each publisher's numbers are logged without
 * gaps.
 */
export interface PendingEntry {
  readonly publisher: PublisherId
  /** 1, 2, 3… per publisher. */
  readonly n: number
  readonly kind: EntryKind
  readonly body: Uint8Array
  /** The activity's topic; undefined for a broadcast or another kind of entry. */
  readonly topic?: string | undefined
  /** Set if the activity replaces or clears its topic's retained message. */
  readonly retain?: RetainMark | undefined
}

/** An entry in the log. Its index is implied by its position, and is not stored. */
export interface LogEntry extends PendingEntry {
  readonly epoch: Epoch
  readonly timestamp: Timestamp
}

/** The publisher of marker entries, which belong to no publisher. */
export const noPublisher = '' as PublisherId

/** A registration as the log keeps it: never the secret itself. */
export interface RegisterBody {
  readonly username: string
  /** The password salt, in hex. */
  readonly salt: string
  /** The hash of secret and salt, in hex: scrypt, or a fast hash if the salt says so. */
  readonly verifier: string
  /** The account id (`accountOf`), if the password has changed since the registration. */
  readonly account?: string | undefined
  /**
   * The ids of deleted accounts that had this username before. They are listed because this registration may reach a
   * log before their deletions do.
   */
  readonly after?: readonly string[] | undefined
}
