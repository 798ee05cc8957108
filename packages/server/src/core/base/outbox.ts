/** Collects the effects that the core produces while it handles one input. Each layer declares its own effects. */
import type { LogIndex } from '@jwp/protocol'
import type { ServerEvent } from './events.js'

export type OperatorEffect =
  /**
   * The answer to an operator's request. `index`: the log index at which the change takes effect; if absent, it took
   * effect locally and at once. `info`: why the request failed.
   */
  | {
      readonly type: 'answer-operator'
      readonly request: number
      readonly index?: LogIndex
      /** How many items were removed. */
      readonly count?: number
      readonly info?: string
    }
  /** Reports an event to the operator. */
  | { readonly type: 'report'; readonly event: ServerEvent }

export class Outbox<Effect = never> {
  #effects: (Effect | OperatorEffect)[] = []

  /** @param onReport is called for each reported event */
  constructor(private readonly onReport: (event: ServerEvent) => void = () => undefined) {}

  push(effect: Effect | OperatorEffect): void {
    this.#effects.push(effect)
  }

  report(event: ServerEvent): void {
    this.#effects.push({ type: 'report', event })
    this.onReport(event)
  }

  take(): readonly (Effect | OperatorEffect)[] {
    if (this.#effects.length === 0) return nothing
    const effects = this.#effects
    this.#effects = []
    return effects
  }
}

/** The view of the outbox for components that only add effects. */
export type Effects<Effect> = Pick<Outbox<Effect>, 'push' | 'report'>

const nothing: readonly never[] = []
