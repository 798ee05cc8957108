/** `jwp get`: prints a topic's retained message. */
import { payloadOf } from '@jwp/client'
import { visibleText } from '@jwp/protocol'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { exitCodes } from '../../shared/failure/exit-codes.js'
import { broadcastLine } from './broadcast-line.js'
import type { LoginSettings } from './log-in.js'
import { readTimeoutMs, readWith } from './read-with.js'

export async function runGet(
  login: Omit<LoginSettings, 'presence'>,
  topic: string,
  json: boolean,
): Promise<void> {
  const message = await readWith(login, 'get', (connection) =>
    connection.retained(topic, { signal: AbortSignal.timeout(readTimeoutMs) }),
  )
  if (message === undefined)
    throw new CliFailure(`${JSON.stringify(topic)} has no retained message`, { exitCode: exitCodes.notFound })
  const payload = Buffer.from(payloadOf(message))
  // A file gets the exact bytes, but a terminal must not get a publisher's control sequences.
  const shown = process.stdout.isTTY
    ? `${payload.toString().split('\n').map(visibleText).join('\n')}\n`
    : payload
  await new Promise((resolve) => process.stdout.write(json ? `${broadcastLine(message)}\n` : shown, resolve))
}
