/** The dependencies of broker components that use the replicated tables, such as accounts and MQTT sessions. */
import type { Amendments } from '../accounts/amendments.js'
import type { Directory } from '../accounts/directory.js'
import type { MemberRights } from '../accounts/member-rights.js'
import type { ProvisionalAccounts } from '../accounts/provisional-accounts.js'
import type { Gatekeeper } from '../acl/gatekeeper.js'
import type { OwnRules } from '../acl/own-rules.js'
import type { Permissions } from '../acl/permissions.js'
import type { ReadingRights } from '../acl/reading-rights.js'
import type { DurableCursors } from '../durable/durable-cursors.js'
import type { DurableSubscriptions } from '../durable/durable-subscriptions.js'
import type { PersistentSessions } from './persistent-sessions.js'
import type { ForgottenDevices } from '../durable/forgotten-devices.js'
import type { Presence } from '../presence/presence.js'
import type { PresenceTracker } from '../presence/presence-tracker.js'
import type { Retained } from '../retention/retained.js'
import type { SessionParts } from '../sessions/parts.js'
import type { Policies } from '../retention/policies.js'

export interface TableParts extends SessionParts {
  readonly directory: Directory
  readonly amendments: Amendments
  readonly provisional: ProvisionalAccounts
  readonly memberRights: MemberRights
  readonly permissions: Permissions
  readonly gatekeeper: Gatekeeper
  readonly ownRules: OwnRules
  readonly readingRights: ReadingRights
  readonly retained: Retained
  readonly policies: Policies
  readonly presence: Presence
  readonly forgottenDevices: ForgottenDevices
  readonly tracker: PresenceTracker
  readonly durableSubscriptions: DurableSubscriptions
  readonly durableCursors: DurableCursors
  readonly persistent: PersistentSessions
}
