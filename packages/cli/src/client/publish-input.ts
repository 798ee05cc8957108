/** Each line of the input is published. A file of any size passes through in little memory. */
import type { Connection, Receipt } from '@jwp/client'
import { visibleText } from '@jwp/protocol'
import { createInterface } from 'node:readline'
import { exitCodes } from '../failure/exit-codes.js'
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
  const lines = createInterface({ input: process.stdin, crlfDelay: Infinity })
  stop.addEventListener('abort', () => {
    lines.close()
    process.stdin.destroy()
  })
  for await (const line of lines) {
    lineNumber += 1
    if (stop.aborted) break
    if (line.trim() === '') continue
    const activity = activityOf(line)
    if (!activity) {
      const what = process.stdin.isTTY ? 'neither plain text nor a JSON object' : 'not a JSON object'
      complain(`line ${lineNumber} is ${what} and was not published`)
      continue
    }
    const itsLine = lineNumber
    const sending: Promise<void> = connection.send(activity, options).then(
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

/** Something was not done, and the rest is. */
export function complain(text: string): void {
  process.stderr.write(`${visibleText(text)}\n`)
  process.exitCode = exitCodes.failed
}
