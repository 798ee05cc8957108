/** Collects what the core wants done while it handles one input. Each layer declares its own effects. */
import type { LogIndex } from '@jwp/protocol'
import type { ServerEvent } from './events.js'

export type OperatorEffect =
  /**
   * To what an operator has asked for. `index`: it holds from this place on; absent: here, at once. `info`: it does not
   * hold, and why.
   */
  | {
      readonly type: 'answer-operator'
      readonly request: number
      readonly index?: LogIndex
      /** Of what was removed. */
      readonly count?: number
      readonly info?: string
    }
  /** Something that an operator may want to know. */
  | { readonly type: 'report'; readonly event: ServerEvent }

export class Outbox<Effect = never> {
  #effects: (Effect | OperatorEffect)[] = []

  /** @param onReport is told of each event, too */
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

/** What a component that only adds effects sees of it. */
export type Effects<Effect> = Pick<Outbox<Effect>, 'push' | 'report'>

const nothing: readonly never[] = []
