/**
 * All that the client needs of Node. In a browser `../browser/platform.ts` stands in its place: package.json says so, and both
 * export the same names.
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
import { maxFinishedLineBytes, maxPlaceBytes } from '@jwp/protocol'
import { dialWebSocket } from './dial-web-socket.js'
import type { DialOutcome, DialPlan, ServerLine } from './server-line.js'

export { EventEmitter } from 'node:events'

export const alarmClock = nodeAlarmClock

/** A text that nobody guesses. */
export const randomText = (): string => randomBytes(16).toString('hex')

export const randomSeed = (): number => randomInt(2 ** 32)

/** When all that is ready now has been handled. */
export const afterThisTurn = (call: () => void): void => void setImmediate(call)

/** After the code that runs now, and before anything else. */
export const afterThisCode = (call: () => void): void => {
  process.nextTick(call)
}

/** Calls once, unless it is taken back by what this returns. A program that is otherwise done does not stay for it. */
export function laterIfStillThere(waitMs: number, call: () => void): () => void {
  const timer = setTimeout(call, waitMs)
  timer.unref()
  return () => {
    clearTimeout(timer)
  }
}

/** The way to the servers may be open again. A program in Node is not told. */
export const onWayBack =
  (_call: () => void): (() => void) =>
  () =>
    undefined

/** Where the program came from. */
export const homeServers = (_needsTls: boolean): readonly string[] => []

/** @throws Error when `ca` is no certificate. */
export const dialTlsOf = (tls: ClientTls | undefined): DialTls | undefined => tls && asClient(tls)

export function dialServer(
  { hostname, port, url, tls }: DialPlan<DialTls>,
  outcome: DialOutcome,
): DialAttempt {
  if (url !== undefined) return dialWebSocket(url, tls, outcome)
  return dialLines(
    { host: hostname, port, tls },
    {
      onOpen: (connection) => {
        const line: ServerLine = {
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
        connection.onClosed = () => line.onClosed?.()
        outcome.onOpen(line)
      },
      onFailure: (_why, info) => {
        outcome.onFailure(info)
      },
    },
    { maxLineBytes: maxFinishedLineBytes, passesLongLines: true },
  )
}
