/** A violated guarantee, and when it was detected. */
export interface Violation {
  readonly promise: string
  /** Milliseconds since the start of the run. */
  readonly atMs: number
  readonly what: string
}

export type Accuse = (promise: string, what: string) => void
