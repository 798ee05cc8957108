/** A member and watcher of rooms. */
export interface OccupantPlan {
  readonly name: string
  readonly servers: readonly string[]
  readonly startAtMs: number
  readonly rooms: readonly string[]
  readonly graceMs: number
  /** The longest pause between two actions of the client. */
  readonly actsWithinMs: number
  readonly window?: number | undefined
  /** When and how the client ends. Ignored after the fault phase. */
  readonly end?: { readonly afterMs: number; readonly how: 'close' | 'crash' }
}
