/** `jwp pub`: publishes to one topic, and exits once every message is acknowledged. */
import { isUtf8 } from 'node:buffer'
import { existsSync, readFileSync } from 'node:fs'
import { buffer } from 'node:stream/consumers'
import { MessageRefused, type Activity, type Receipt } from '@jwp/client'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { exitCodes } from '../../shared/failure/exit-codes.js'
import { endRequests } from '../../shared/run/end-request.js'
import { logIn, type LoginSettings } from './log-in.js'
import { reportError, publishInput, sendExactly, standardInput } from './publish-input.js'
import { activityOfTypedLine } from './typed-line.js'

export interface PubSettings extends Omit<LoginSettings, 'presence'> {
  readonly topic: string
  /** Whether to store the message as the topic's retained message. */
  readonly retain: boolean
  /** The expected cursor of the retained message, as for `connection.send`. */
  readonly ifLast: string | null | undefined
  readonly expirySeconds: number | undefined
  /** Whether to publish `text`, or else all of standard input, byte for byte. */
  readonly raw: boolean
  /** The message argument, or undefined to read standard input. */
  readonly text: string | undefined
  /** Whether to print each message's log position as JSON. */
  readonly json: boolean
}

/** @throws CliFailure if the message is invalid or connecting fails */
export async function runPub({
  topic,
  retain,
  ifLast,
  expirySeconds,
  raw,
  text,
  json,
  ...login
}: PubSettings): Promise<void> {
  if (text?.includes('\ufffd') === true && !areArgumentsUtf8())
    throw CliFailure.usage('the message is not valid UTF-8', `jwp pub ${topic} --raw <FILE`)
  const payload = raw ? (text ?? (await buffer(process.stdin))) : undefined
  const isSingle = !raw && (text !== undefined || ifLast !== undefined)
  const single = isSingle ? await singleMessage(topic, text) : undefined
  const connection = await logIn({ ...login, presence: false, broadcasts: false })
  const requests = endRequests()
  connection.once('closed', () => requests.end())
  const show = ({ epoch, index, timestamp, cursor }: Receipt): void => {
    if (json) process.stdout.write(`${JSON.stringify({ epoch, index, timestamp, cursor })}\n`)
  }
  const options = {
    retain,
    ...(ifLast !== undefined && { ifLast }),
    ...(expirySeconds !== undefined && { expirySeconds }),
  }
  if (payload !== undefined) await connection.sendRaw(topic, payload, options).then(show, fail)
  else if (single === undefined) {
    const { inFlight } = await publishInput(connection, { topic, ...options }, requests.signal, show)
    if (!requests.signal.aborted) await Promise.all(inFlight)
  } else await sendExactly(connection, single.activity, single.text, { topic, ...options }).then(show, fail)
  await connection.close()
  requests.ignore()
  if (connection.error) throw connection.error
}

/** The argument, or else the only message of standard input. @throws CliFailure */
async function singleMessage(
  topic: string,
  text: string | undefined,
): Promise<{ readonly activity: Activity; readonly text: string }> {
  const example = `jwp pub ${topic} '{"text":"hello"}'`
  if (text !== undefined) {
    const activity = activityOfTypedLine(text)
    if (activity === undefined)
      throw CliFailure.usage(`neither plain text nor a JSON object: ${text}`, example)
    return { activity, text }
  }
  const messages = []
  for await (const message of standardInput(new AbortController().signal)) {
    if ('error' in message) throw CliFailure.failed(message.error)
    if (messages.push(message) > 1) break
  }
  if (messages.length !== 1)
    throw CliFailure.usage('with --if-last, the input must be exactly one message', example)
  return messages[0]!
}

function fail(error: Error): void {
  const text = error.message.replace('ifLast', '--if-last')
  if (!(error instanceof MessageRefused && error.reason === 'conflict')) return reportError(text)
  reportError(error.cursor === undefined ? text : `${text}; the current cursor is ${error.cursor ?? 'none'}`)
  process.exitCode = exitCodes.conflict
}

/**
 * Whether the command line is valid UTF-8. Node replaces invalid bytes in `process.argv`, so this reads the original
 * ones from /proc. Without /proc, it returns true.
 */
const areArgumentsUtf8 = (): boolean =>
  !existsSync('/proc/self/cmdline') || isUtf8(readFileSync('/proc/self/cmdline'))
