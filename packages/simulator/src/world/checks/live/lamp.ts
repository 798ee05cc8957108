/** The current status of a guarantee, while a simulation is still running. */
export interface Lamp {
  /** `open` means that the property does not hold at the moment, but that no guarantee is violated. */
  readonly state: 'kept' | 'open' | 'broken'
  /** A human-readable explanation, or the empty string. */
  readonly why: string
}

export const kept: Lamp = { state: 'kept', why: '' }
