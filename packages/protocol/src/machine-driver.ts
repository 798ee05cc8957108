/**
 * Drives a state machine: passes it inputs one at a time with the current time, executes its effects, ends its turns,
 * and wakes it at its deadlines. Used for servers, clients and clocks, in production and in the simulator.
 */
import { DeadlineAlarm, type AlarmClock, type AlarmManner } from './deadline-alarm.js'
import type { Machine } from './machine.js'

export interface DriverHost<Input, Effect> {
  readonly clock: AlarmClock
  /** How the timer is rescheduled when the state machine's deadline moves (default: `lazy`). */
  readonly alarms?: AlarmManner
  /** Executes one input's effects in order. Inputs that arrive meanwhile are queued until it returns. */
  execute(effects: readonly Effect[]): void
  /** Called when a deadline is reached. The host responds with an input such as `tick`. */
  due(): void
  /**
   * Called if the machine throws. The driver then stops, since the state cannot be trusted. If absent, the error goes
   * to the input's caller and the machine continues.
   */
  failed?(error: unknown, input: Input): void
  /**
   * Groups inputs that arrive together into one batch (a turn), and tells the state machine when it ends. If absent,
   * each input stands alone.
   */
  readonly turns?: DriverTurns<Input>
}

export interface DriverTurns<Input> {
  readonly endInput: Input
  /** Schedules a call after the events that are already pending. */
  soon(call: () => void): void
  /** Called before the first input of a turn. Any inputs that it submits are handled first. */
  begins?(): void
  /** Called once all effects of a batch of inputs (a turn) have been executed. */
  ended?(): void
}

export class MachineDriver<Input, Effect> {
  readonly #machine: Machine<Input, Effect>
  readonly #host: DriverHost<Input, Effect>
  readonly #alarm: DeadlineAlarm
  readonly #inputs: Input[] = []
  #isRunning = false
  #turnIsOpen = false
  #isStopped = false

  constructor(machine: Machine<Input, Effect>, host: DriverHost<Input, Effect>) {
    this.#machine = machine
    this.#host = host
    this.#alarm = new DeadlineAlarm(
      host.clock,
      host.alarms ?? 'lazy',
      () => machine.nextDeadlineMs(),
      () => {
        host.due()
      },
    )
  }

  readonly handle = (input: Input): void => {
    if (this.#isStopped) return
    const { turns } = this.#host
    if (turns === undefined) return this.#handleAlone(input)
    const isFirst = !this.#turnIsOpen
    this.#turnIsOpen = true
    if (isFirst) turns.begins?.()
    this.#run(input)
    if (isFirst) turns.soon(this.#endTurn)
  }

  /** Handles these inputs as one turn, and ends it immediately. */
  turn(inputs: readonly Input[]): void {
    for (const input of inputs) {
      if (this.#isStopped) return
      this.#run(input)
    }
    this.#endTurn()
  }

  /** Stops handling inputs and cancels the timer. */
  stop(): void {
    this.#isStopped = true
    this.#alarm.stop()
  }

  #handleAlone(input: Input): void {
    const isWithin = this.#isRunning
    try {
      this.#run(input)
    } finally {
      if (!isWithin && !this.#isStopped) this.#alarm.update()
    }
  }

  readonly #endTurn = (): void => {
    this.#turnIsOpen = false
    const { turns } = this.#host
    if (this.#isStopped || turns === undefined) return
    this.#run(turns.endInput)
    turns.ended?.()
    if (!this.#isStopped) this.#alarm.update()
  }

  /**
   * An effect may synchronously cause another input, as when a link fills up. That input is queued, or its effects
   * would overtake earlier ones.
   */
  #run(input: Input): void {
    if (this.#isRunning) {
      this.#inputs.push(input)
      return
    }
    this.#isRunning = true
    try {
      this.#runOne(input)
      while (this.#inputs.length > 0) this.#runOne(this.#inputs.shift()!)
    } finally {
      this.#isRunning = false
    }
  }

  #runOne(input: Input): void {
    if (this.#isStopped) return
    let effects: readonly Effect[]
    try {
      effects = this.#machine.handle(input, this.#host.clock.nowMs())
    } catch (error) {
      if (this.#host.failed === undefined) throw error
      this.stop()
      this.#host.failed(error, input)
      return
    }
    this.#host.execute(effects)
  }
}
