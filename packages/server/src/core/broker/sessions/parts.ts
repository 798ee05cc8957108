/** The dependencies of broker components that work with client connections and sessions. */
import type { Barrier } from '../common/barrier.js'
import type { CommonParts } from '../common/parts.js'
import type { Quotas } from '../quotas/quotas.js'
import type { ConnectionLog } from './connection-log.js'
import type { ConnectionUsage } from './connection-usage.js'
import type { Decisions } from './decisions.js'
import type { LoginExpiry } from './login-expiry.js'
import type { ReadFlow } from './read-flow.js'
import type { SessionCursors } from './session-cursors.js'
import type { Sessions } from './sessions.js'
import type { Takeovers } from './takeovers.js'
import type { TopicReaders } from './topic-readers.js'

export interface SessionParts extends CommonParts {
  readonly barrier: Barrier
  readonly quotas: Quotas
  readonly sessions: Sessions
  readonly decisions: Decisions
  readonly readFlow: ReadFlow
  readonly connectionUsage: ConnectionUsage
  readonly connectionLog: ConnectionLog
  readonly topicReaders: TopicReaders
  readonly cursors: SessionCursors
  readonly takeovers: Takeovers
  readonly loginEnds: LoginExpiry
}
