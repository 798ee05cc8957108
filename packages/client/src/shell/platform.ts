/**
 * The Node implementation of the client's platform functions. For browsers, package.json substitutes
 * `../browser/platform.ts`, which exports the same names.
 */
import { randomBytes, randomInt } from 'node:crypto'
import {
  asClient,
  dialLines,
  nodeAlarmClock,
  type ClientTls,
  type DialAttempt,
  type DialTls,
} from '@jwp/lines'
import { briefLookupWaitMs, hostNames } from '@jwp/lines/internal'
import { maxPlaceBytes } from '@jwp/protocol'
import { maxStoredBytes } from '@jwp/protocol/internal'
import { dialWebSocket } from './dial-web-socket.js'
import type { DialOutcome, DialPlan, ServerConnection } from './server-connection.js'

export { EventEmitter } from 'node:events'

/** The longest line that a server delivers: the largest stored message, and its log position. */
const maxLineBytes = maxStoredBytes + maxPlaceBytes

/** Whether the program runs in a browser, and so perhaps on a phone. */
export const isPage: boolean = false

export const alarmClock = nodeAlarmClock

/** An unguessable random string. */
export const randomText = (): string => randomBytes(16).toString('hex')

export const randomSeed = (): number => randomInt(2 ** 32)

/** Runs the callback after the current turn of the event loop. */
export const afterThisTurn = (call: () => void): void => void setImmediate(call)

/** Runs the callback right after the current call stack, before any I/O. */
export const nextTick = (call: () => void): void => {
  process.nextTick(call)
}

/** Tells of a loss or a failure for which the program has no listener. */
export const warn = (text: string): void => process.emitWarning(text, 'JwpWarning')

/** Starts a timer that does not keep the process alive. Returns a function that cancels it. */
export function backgroundTimeout(waitMs: number, call: () => void): () => void {
  const timer = setTimeout(call, waitMs)
  timer.unref()
  return () => {
    clearTimeout(timer)
  }
}

/** Listens for hints that the network is back. Node has none, so this does nothing. */
export const onReconnectHint =
  (_call: () => void): (() => void) =>
  () =>
    undefined

/** These three do nothing either. */
export const onOffline = onReconnectHint
export const onPageHide = onReconnectHint
export const onFreeze = onReconnectHint

/** The default servers. Only browsers have any. */
export const defaultServers = (_needsTls: boolean): readonly string[] => []

/** @throws Error if `ca` is not a valid certificate. */
export const dialTlsOf = (tls: ClientTls | undefined): DialTls | undefined => tls && asClient(tls)

export function dialServer(plan: DialPlan<DialTls>, outcome: DialOutcome): DialAttempt {
  let isSlow = false
  const timer = setTimeout(() => {
    isSlow = true
    outcome.onLookup?.('resolving')
  }, briefLookupWaitMs)
  // The dial shares this look-up.
  hostNames.resolve(plan.hostname, () => {
    clearTimeout(timer)
    if (isSlow) outcome.onLookup?.('resolved')
  })
  const stopReporting = (): void => {
    clearTimeout(timer)
    isSlow = false
  }
  const attempt = dial(plan, {
    onOpen: (line) => {
      stopReporting()
      outcome.onOpen(line)
    },
    onFailure: (info) => {
      stopReporting()
      outcome.onFailure(info)
    },
  })
  return {
    cancel: () => {
      stopReporting()
      attempt.cancel()
    },
  }
}

function dial({ hostname, port, url, tls }: DialPlan<DialTls>, outcome: DialOutcome): DialAttempt {
  if (url !== undefined) return dialWebSocket(url, tls, outcome)
  return dialLines(
    { host: hostname, port, tls },
    {
      onOpen: (connection) => {
        const line: ServerConnection = {
          onValue: undefined,
          onUnreadable: undefined,
          onClosed: undefined,
          send: (lines) => {
            connection.write(Buffer.from(lines))
          },
          pause: () => {
            connection.pause()
          },
          resume: () => {
            connection.resume()
          },
          close: () => {
            connection.close()
          },
        }
        connection.onValue = (value, bytes, text) => line.onValue?.(value, bytes, text)
        connection.onGarbled = (info, garbled) =>
          line.onUnreadable?.(info, garbled?.subarray(-maxPlaceBytes).toString())
        connection.onRead = () => {
          if (connection.partialBytes > 0) line.onProgress?.()
        }
        connection.onClosed = () => line.onClosed?.()
        outcome.onOpen(line)
      },
      onFailure: (_why, info) => {
        outcome.onFailure(info)
      },
    },
    { maxLineBytes, passesLongLines: true },
  )
}
