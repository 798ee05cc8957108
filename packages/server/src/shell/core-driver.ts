/**
 * Drives the core: passes it each input with the current time, runs its timers, and signals the end of each event-loop
 * turn. A turn's output leaves as one batch per receiver.
 *
 * Thousands of clients that connect or disconnect at once can stretch a turn beyond the heartbeat timeout. So a long
 * turn sends heartbeats between its inputs, and a link times out only once its socket has been read after the deadline.
 */
import { nodeAlarmClock, steadyUnixMs } from '@jwp/lines'
import { MachineDriver, type Machine } from '@jwp/protocol'
import { ServerCore, type ServerEffect, type ServerInput, type ServerOptions } from '@jwp/server/core'
import { nodePlatform } from './common/platform.js'
import { TurnMeter } from './metrics/turn-meter.js'

/** If the wall clock and the monotonic clock have moved apart by this much, in milliseconds, the core is told. */
const worthReportingMs = 1_000

export interface CoreDriverHandlers {
  /** Schedules the end of a turn, after the input that is already waiting. */
  readonly soon: (call: () => void) => void
  readonly execute: (effects: readonly ServerEffect[]) => void
  /** Called when a deadline has passed, just before the core gets its `tick`. */
  readonly beforeTick: () => void
  /** Sends the links' buffered messages. Called at the end of a turn, and at intervals during a long one. */
  readonly flushLinks: () => void
  readonly turnEnded?: () => void
  /** The core threw on the input of one client. That client is closed: its retries must not end one server after another. */
  readonly clientFailed: (error: unknown) => void
  /** The core threw on any other input: better no server than one whose state is wrong. The cluster heals without it. */
  readonly failed: (error: unknown, input: ServerInput) => void
}

const isSentByClient = (input: ServerInput) =>
  input.type === 'client-line' ||
  input.type === 'client-command' ||
  input.type === 'client-activities' ||
  input.type === 'client-garbled'

export class CoreDriver {
  readonly core: ServerCore
  readonly meter = new TurnMeter()
  readonly #driver: MachineDriver<ServerInput, ServerEffect>
  /** How far the wall clock was ahead of the core's monotonic time, as last reported to the core. */
  #wallClockAheadMs = 0
  readonly #flushLinks: () => void
  #flushDueMs = Infinity
  #inputMs = 0
  #tickMs = 0

  constructor(options: ServerOptions, handlers: CoreDriverHandlers) {
    this.core = new ServerCore(options, nodePlatform)
    this.#flushLinks = () => {
      this.#flushDueMs = this.#inputMs + options.timing.heartbeatEveryMs / 2
      handlers.flushLinks()
    }
    const machine: Machine<ServerInput, ServerEffect> = {
      nextDeadlineMs: () => this.core.nextDeadlineMs(),
      handle: (input, nowMs) => {
        this.#inputMs = nowMs
        try {
          return this.core.handle(input, nowMs)
        } catch (error) {
          if (!isSentByClient(input)) throw error
          handlers.clientFailed(error)
          return [{ type: 'close-client', client: input.client }]
        }
      },
    }
    this.#driver = new MachineDriver(machine, {
      clock: nodeAlarmClock(),
      execute: handlers.execute,
      due: () => {
        handlers.beforeTick()
        // A deadline that stays overdue gets another tick as soon as the event loop has read the sockets.
        this.handle({ type: 'tick', readUpToMs: this.#tickMs })
        this.#tickMs = this.#inputMs
      },
      failed: handlers.failed,
      turns: {
        endInput: { type: 'turn-ended' },
        soon: handlers.soon,
        begins: () => {
          this.meter.coreTurnBegan()
          this.#checkWallClock()
        },
        ended: () => {
          this.#flushLinks()
          handlers.turnEnded?.()
          this.meter.turnEnded()
        },
      },
    })
    this.meter.start()
  }

  readonly handle = (input: ServerInput): void => {
    this.#driver.handle(input)
    if (this.#inputMs < this.#flushDueMs) return
    this.#driver.handle({ type: 'send-heartbeats' })
    this.#flushLinks()
  }

  stop(): void {
    this.#driver.stop()
    this.meter.stop()
  }

  /** The monotonic clock stands still while the machine sleeps, and does not notice that the wall clock is set. */
  #checkWallClock(): void {
    const unixMs = Date.now()
    const aheadMs = unixMs - steadyUnixMs()
    if (Math.abs(aheadMs - this.#wallClockAheadMs) < worthReportingMs) return
    this.#wallClockAheadMs = aheadMs
    this.handle({ type: 'calendar', unixMs })
  }
}
