/**
 * Charges MQTT's work to the turn's budget. A fleet can make any step a thousand times as long, so each asks `mayWork`
 * between clients, and leaves the rest for the next turn.
 */
import type { TurnBudget } from '../../base/turn-budget.js'

/** Estimates of CPU time, in microseconds. They include what the shell does with the packets. */
export const costsUs = {
  reading: (bytes: number): number => 10 + bytes / 1_000,
  decoding: (messages: number, bytes: number): number => messages + bytes / 500,
  queueing: (messages: number): number => messages / 2,
  writing: (packets: number, bytes: number): number => 20 + packets + bytes / 2_000,
  filters: (count: number): number => 8 * count,
  /** A filter whose change gets a log entry of its own, and runs when that is applied. */
  passing: 40,
}

/** What a step may take although others have spent the budget. One client per turn would be no service. */
const stepUs = 4_000

export class Pace {
  #spentUs = 0

  constructor(private readonly budget: Pick<TurnBudget, 'isSpent' | 'spend'>) {}

  get mayWork(): boolean {
    return this.#spentUs < stepUs || !this.budget.isSpent
  }

  readonly spend = (costUs: number): void => {
    this.#spentUs += costUs
    this.budget.spend(costUs)
  }

  beginStep(): void {
    this.#spentUs = 0
  }
}
