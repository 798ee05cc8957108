/** `jwp pub`: publishes to one topic, and ends when the network has acknowledged everything. */
import { isUtf8 } from 'node:buffer'
import { existsSync, readFileSync } from 'node:fs'
import { buffer } from 'node:stream/consumers'
import type { Receipt } from '@jwp/client'
import { CliFailure } from '../failure/cli-failure.js'
import { endRequests } from '../run/end-request.js'
import { logIn, type LoginSettings } from './log-in.js'
import { complain, publishInput, sendExactly } from './publish-input.js'
import { activityOfTypedLine } from './typed-line.js'

export interface PubSettings extends Omit<LoginSettings, 'presence'> {
  readonly topic: string
  /** Keep it as the last one of its topic. */
  readonly retain: boolean
  /** The text, or else the whole input, is the payload. */
  readonly raw: boolean
  /** Undefined: each line of the input is one. */
  readonly text: string | undefined
  /** Print the place of each. */
  readonly json: boolean
}

/** @throws CliFailure for what is no activity, and when it cannot connect */
export async function runPub({ topic, retain, raw, text, json, ...login }: PubSettings): Promise<void> {
  if (text?.includes('\ufffd') === true && !areArgumentsUtf8())
    throw CliFailure.usage('the message is not valid UTF-8', `jwp pub ${topic} --raw <FILE`)
  const payload = raw ? (text ?? (await buffer(process.stdin))) : undefined
  const activity = raw || text === undefined ? undefined : activityOfTypedLine(text)
  if (!raw && text !== undefined && activity === undefined)
    throw CliFailure.usage(
      `neither plain text nor a JSON object: ${text}`,
      `jwp pub ${topic} '{"text":"hello"}'`,
    )
  const connection = await logIn({ ...login, presence: false, broadcasts: false })
  const requests = endRequests()
  connection.once('closed', () => requests.end())
  const show = ({ epoch, index, timestamp }: Receipt): void => {
    if (json) process.stdout.write(`${JSON.stringify({ epoch, index, timestamp })}\n`)
  }
  const fail = (error: Error): void => complain(error.message)
  if (payload !== undefined) await connection.sendRaw(topic, payload, { retain }).then(show, fail)
  else if (activity === undefined) {
    const { underWay } = await publishInput(connection, { topic, retain }, requests.signal, show)
    if (!requests.signal.aborted) await Promise.all(underWay)
  } else await sendExactly(connection, activity, text!, { topic, retain }).then(show, fail)
  await connection.close()
  requests.ignore()
  if (connection.error) throw connection.error
}

/** Node has replaced the invalid bytes of its arguments. Only Linux shows the original ones. */
const areArgumentsUtf8 = (): boolean =>
  !existsSync('/proc/self/cmdline') || isUtf8(readFileSync('/proc/self/cmdline'))
