/** Publishes each message of standard input. A file of any size passes through in little memory. */
import type { Connection, Receipt } from '@jwp/client'
import { visibleText, type Activity } from '@jwp/protocol'
import { exitCodes } from '../../shared/failure/exit-codes.js'
import { inexactNumberIn } from './exact-json.js'
import { inputLines } from './input-lines.js'
import { inputMessages, type InputMessage } from './input-messages.js'

type SendOptions = NonNullable<Parameters<Connection['send']>[1]>

export const standardInput = (stop: AbortSignal): AsyncIterable<InputMessage> =>
  inputMessages(inputLines(process.stdin, stop), process.stdin.isTTY)

/** Maximum number of unacknowledged messages. */
const maxInFlight = 1_000

/**
 * Publishes until the input ends or `stop` aborts. Messages still in flight may fail later, which sets the exit code.
 */
export async function publishInput(
  connection: Connection,
  options: SendOptions,
  stop: AbortSignal,
  onPublished?: (receipt: Receipt) => void,
) {
  const inFlight = new Set<Promise<void>>()
  let published = 0
  for await (const message of standardInput(stop)) {
    if (stop.aborted) break
    if ('error' in message) {
      reportError(message.error)
      continue
    }
    const sending: Promise<void> = sendExactly(connection, message.activity, message.text, options).then(
      (receipt) => {
        published += 1
        onPublished?.(receipt)
      },
      (error: Error) => reportError(`line ${message.line}: ${error.message}`),
    )
    const tracked = sending.finally(() => inFlight.delete(tracked))
    inFlight.add(tracked)
    if (inFlight.size >= maxInFlight) await Promise.race(inFlight)
  }
  return { inFlight, ownPublished: () => published }
}

/** Sends the activity parsed from this line. If parsing rounded a number, sends the original text instead. */
export function sendExactly(
  connection: Connection,
  activity: Activity,
  line: string,
  options: SendOptions,
): Promise<Receipt> {
  const json = line.trim()
  const number = inexactNumberIn(json, activity)
  if (number === undefined) return connection.send(activity, options)
  const { topic, ...rest } = options
  if (topic !== undefined) return connection.sendRaw(topic, json, rest)
  const why = `the number ${number.slice(0, 40)} would be rounded: put it in quotes, or publish to a topic`
  return Promise.reject(new Error(`the activity was not published: ${why}`))
}

/** Reports a non-fatal error, and sets the exit code to failure. */
export function reportError(text: string): void {
  process.stderr.write(`${visibleText(text)}\n`)
  process.exitCode = exitCodes.failed
}
