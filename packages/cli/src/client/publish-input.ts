/** Each line of the input is published. A file of any size passes through in little memory. */
import type { Connection, Receipt } from '@jwp/client'
import { visibleText, type Activity } from '@jwp/protocol'
import { exitCodes } from '../failure/exit-codes.js'
import { inexactNumberIn } from './exact-json.js'
import { inputLines } from './input-lines.js'
import { activityOfPipedLine, activityOfTypedLine } from './typed-line.js'

/** Lines read ahead of their acknowledgements. */
const mostUnderWay = 1_000

/** Reads to the end of the input, or until `stop`. What is under way then may still fail, which sets the exit code. */
export async function publishInput(
  connection: Connection,
  options: { readonly topic?: string; readonly retain?: boolean },
  stop: AbortSignal,
  onPublished?: (receipt: Receipt) => void,
) {
  const underWay = new Set<Promise<void>>()
  let published = 0
  let lineNumber = 0
  // A user who types into a pipe need not write JSON.
  const activityOf = process.stdin.isTTY ? activityOfTypedLine : activityOfPipedLine
  for await (const input of inputLines(process.stdin, stop)) {
    lineNumber += 1
    if (stop.aborted) break
    if ('whyNot' in input) {
      complain(`line ${lineNumber} is ${input.whyNot} and was not published`)
      continue
    }
    const line = input.text
    if (line.trim() === '') continue
    const activity = activityOf(line)
    if (!activity) {
      const what = process.stdin.isTTY ? 'neither plain text nor a JSON object' : 'not a JSON object'
      complain(`line ${lineNumber} is ${what} and was not published`)
      continue
    }
    const itsLine = lineNumber
    const sending: Promise<void> = sendExactly(connection, activity, line, options).then(
      (receipt) => {
        published += 1
        onPublished?.(receipt)
      },
      (error: Error) => complain(`line ${itsLine}: ${error.message}`),
    )
    const tracked = sending.finally(() => underWay.delete(tracked))
    underWay.add(tracked)
    if (underWay.size >= mostUnderWay) await Promise.race(underWay)
  }
  return { underWay, ownPublished: () => published }
}

/** Sends the activity that was read from this line. JSON whose numbers the library would change goes as it was written. */
export function sendExactly(
  connection: Connection,
  activity: Activity,
  line: string,
  options: { readonly topic?: string; readonly retain?: boolean },
): Promise<Receipt> {
  const json = line.trim()
  const number = inexactNumberIn(json, activity)
  if (number === undefined) return connection.send(activity, options)
  const { topic, retain = false } = options
  if (topic !== undefined) return connection.sendRaw(topic, json, { retain })
  const why = `the number ${number.slice(0, 40)} would be rounded: put it in quotes, or publish to a topic`
  return Promise.reject(new Error(`the activity was not published: ${why}`))
}

/** Something was not done, and the rest is. */
export function complain(text: string): void {
  process.stderr.write(`${visibleText(text)}\n`)
  process.exitCode = exitCodes.failed
}
