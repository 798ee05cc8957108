/**
 * Detects when a long-running command should stop: on a signal, when its supervisor (`jwp up`, `jwp demo`) exits or is
 * killed, or when its stdout is closed (`jwp tree --watch | head`).
 *
 * The first request starts a graceful shutdown. A second Ctrl-C exits immediately.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'
import { endEarlyWatch } from './early-signals.js'
import { watchParent } from './parent-watch.js'
import { shutdownRequest } from './supervision.js'

export type EndRequest = 'SIGINT' | 'SIGTERM' | 'SIGHUP' | 'supervisor gone' | 'reader gone'

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

export interface EndRequests {
  /** Resolves at the first request; never rejects. */
  readonly first: Promise<EndRequest>
  /** The first request, if there has been one. */
  readonly received: EndRequest | undefined
  /** Aborted by the first request, or by `end`. */
  readonly signal: AbortSignal
  /** Waits, but no longer than until `signal` is aborted. */
  pause(ms: number): Promise<void>
  /** Aborts `signal` when the command itself decides to stop. */
  end(reason?: unknown): void
  /**
   * Removes the listeners, so that the event loop can drain and Ctrl-C has its default effect. During a shutdown,
   * SIGTERM and SIGHUP stay handled, so that a repeat cannot change the exit code.
   */
  ignore(): void
}

/**
 * Starts listening for shutdown requests.
 * @param onFirst called synchronously on the first request, for example to print a message
 * @param onSighup if given, handles SIGHUP, which then does not stop the command
 */
export function endRequests(onFirst?: (request: EndRequest) => void, onSighup?: () => void): EndRequests {
  const ending = new AbortController()
  let isEnding = false
  let received: EndRequest | undefined
  let resolveFirst!: (request: EndRequest) => void
  const first = new Promise<EndRequest>((resolve) => (resolveFirst = resolve))

  const ask = (request: EndRequest): void => {
    // Only a repeated Ctrl-C forces an exit, because a supervisor may send SIGTERM more than once.
    if (isEnding && request === 'SIGINT') process.exit(exitCodes.interrupted)
    if (isEnding) return
    isEnding = true
    received = request
    ending.abort()
    onFirst?.(request)
    resolveFirst(request)
  }

  const listeners = signals.map((signal) => {
    const listener = signal === 'SIGHUP' && onSighup !== undefined ? onSighup : () => ask(signal)
    return [signal, listener] as const
  })
  for (const [signal, listener] of listeners) process.on(signal, listener)
  endEarlyWatch()
  const onSupervisorGone = (): void => ask('supervisor gone')
  const onMessage = (message: unknown): void => {
    if (message === shutdownRequest) ask('SIGTERM')
  }
  if (process.channel) process.on('disconnect', onSupervisorGone).on('message', onMessage)
  watchParent(onSupervisorGone)
  const onOutputError = (): void => ask('reader gone')
  process.stdout.on('error', onOutputError)

  return {
    first,
    signal: ending.signal,
    pause: (ms) => sleep(ms, undefined, { signal: ending.signal }).catch(() => undefined),
    end: (reason) => ending.abort(reason),
    get received() {
      return received
    },
    ignore() {
      for (const [signal, listener] of listeners) {
        const stays = signal !== 'SIGINT' && (isEnding || (signal === 'SIGHUP' && onSighup !== undefined))
        if (!stays) process.off(signal, listener)
      }
      process.off('disconnect', onSupervisorGone).off('message', onMessage)
      process.stdout.off('error', onOutputError)
    },
  }
}

/** @throws CliFailure when a command was stopped before its `--count`: a script must not take that for success */
export function checkCount(request: EndRequest | undefined, printed: number, count: number): void {
  if (request === undefined || request === 'reader gone' || printed >= count || count === Infinity) return
  throw CliFailure.failed(`stopped after ${printed} of ${count} messages (${request})`)
}
