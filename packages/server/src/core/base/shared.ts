/** What all layers of a server share. */
import type { Platform, Random } from '@jwp/protocol'
import type { CoreOptions } from './options.js'
import type { Effects } from './outbox.js'
import type { Self } from './self.js'
import type { TurnBudget } from './turn-budget.js'
import type { TurnChanges } from './turn-changes.js'
import type { TurnTime } from './turn-time.js'

export interface Shared {
  readonly self: Self
  readonly options: CoreOptions
  /** A component that has effects of its own declares a wider outbox. */
  readonly outbox: Effects<never>
  readonly platform: Platform
  readonly random: Random
  readonly time: TurnTime
  readonly turnChanges: TurnChanges
  readonly turnBudget: TurnBudget
}
