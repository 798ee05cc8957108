/** What the history stores besides its messages and topics. Backups and format 1 hold the same object. */
import type { LogIndex, LossStatus, Timestamp } from '@jwp/protocol'
import { Damage, type DamageRow } from '../loss/damage.js'
import type { ExpiryMarkRows, NamedLosses, PolicyLosses } from '../loss/expiry-marks.js'
import type { Skip, SkipOrigin, SkipTopics } from '../loss/skips.js'
import type { Damaged } from '../segments/segment.js'
import type { AgeMark } from '../values/message-ages.js'
import { without, type Range } from '../values/ranges.js'
import type { FormerChunks } from './former-chunks.js'

export interface HistoryState {
  readonly coverage: readonly Range[]
  readonly skips: readonly Skip[]
  readonly forgotten: ExpiryMarkRows
  /** Loss positions by durable filter. Absent in state that older releases wrote. */
  readonly tracked?: ExpiryMarkRows
  readonly skipOrigins?: readonly SkipOrigin[]
  readonly skipTopics?: readonly SkipTopics[]
  readonly byName?: NamedLosses | undefined
  readonly damage?: readonly DamageRow[]
  /** The loss counts, stored so that operators still see them after a restart. */
  readonly losses?: readonly LossStatus[]
  /** The boundaries of byte limits. Absent in state that releases up to feature level 7 wrote. */
  readonly ends?: {
    readonly index: LogIndex
    readonly upTo: readonly (readonly [filter: string, Timestamp])[]
  }
  /** Takes the place of `ends` from a migration until the server has started. */
  readonly formerChunks?: FormerChunks
  readonly untracked: Timestamp
  /** Absent in state that releases up to feature level 7 wrote. */
  readonly missed?: PolicyLosses | undefined
  readonly ages: readonly AgeMark[]
}

export const emptyState: HistoryState = { coverage: [], skips: [], forgotten: [], untracked: 0, ages: [] }

/** The state in which these ranges are missing. */
export function withDamage(state: HistoryState, found: readonly Damaged[]): HistoryState {
  if (found.length === 0) return state
  const damage = new Damage(state.damage)
  let { coverage } = state
  for (const each of found) if (damage.add(each, coverage)) coverage = without(coverage, [each.range])
  return { ...state, coverage, damage: damage.rows }
}
