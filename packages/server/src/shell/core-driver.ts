/**
 * Runs the core: every input with the time it happened, its deadlines, and the end of each turn of the event loop.
 * What a turn produces leaves in one piece per receiver.
 */
import { nodeAlarmClock, steadyUnixMs } from '@jwp/lines'
import { MachineDriver, type Machine } from '@jwp/protocol'
import { ServerCore, type ServerEffect, type ServerInput, type ServerOptions } from '@jwp/server/core'
import { nodePlatform } from './platform.js'

/** If the wall clock and the monotonic clock have moved apart by this much, in milliseconds, the core is told. */
const worthReportingMs = 1_000

/** How long a turn stays open while connections keep arriving. */
const maxAcceptingMs = 8

export interface CoreDriverHandlers {
  /** The number of open sockets at the port. */
  readonly connections: () => number
  readonly execute: (effects: readonly ServerEffect[]) => void
  /** A deadline has come, and the core has not heard of it yet. */
  readonly beforeTick: () => void
  readonly turnEnded: () => void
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
  readonly #driver: MachineDriver<ServerInput, ServerEffect>
  /** Of the core's time, as the core was told last. */
  #wallClockAheadMs = 0

  constructor(options: ServerOptions, handlers: CoreDriverHandlers) {
    this.core = new ServerCore(options, nodePlatform)
    const machine: Machine<ServerInput, ServerEffect> = {
      nextDeadlineMs: () => this.core.nextDeadlineMs(),
      handle: (input, nowMs) => {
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
        this.handle({ type: 'tick' })
      },
      failed: handlers.failed,
      turns: {
        endInput: { type: 'turn-ended' },
        soon: afterAccepting(handlers.connections),
        begins: () => {
          this.#checkWallClock()
        },
        ended: handlers.turnEnded,
      },
    })
  }

  readonly handle = (input: ServerInput): void => {
    this.#driver.handle(input)
  }

  stop(): void {
    this.#driver.stop()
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

/**
 * Calls after all sockets that are readable in this turn of the event loop. Node accepts only one connection in each, so
 * the call also waits while they keep coming. Otherwise a busy server would admit one client per turn, each with a write
 * to the log of its own.
 */
export function afterAccepting(
  connections: () => number,
  now = (): number => performance.now(),
): (call: () => void) => void {
  let seen = 0
  const attempt = (call: () => void, untilMs: number | undefined): void => {
    const hasAccepted = connections() > seen
    seen = connections()
    if (!hasAccepted) return call()
    const nowMs = now()
    if (nowMs >= (untilMs ?? Infinity)) call()
    else setImmediate(attempt, call, untilMs ?? nowMs + maxAcceptingMs)
  }
  return (call) => void setImmediate(attempt, call, undefined)
}
