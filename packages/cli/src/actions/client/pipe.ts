/**
 * The non-interactive client: publishes each input line and prints each received message. It exits when the input has
 * ended and every message is acknowledged.
 */
import { NotAllowed, Refused, type Broadcast, type Connection } from '@jwp/client'
import { setTimeout as sleep } from 'node:timers/promises'
import { checkCount, endRequests } from '../../shared/run/end-request.js'
import { broadcastLine } from './broadcast-line.js'
import { printPresence } from './presence-lines.js'
import { reportError, publishInput } from './publish-input.js'
import { writeOutput } from './write-output.js'

export interface PipeSettings {
  readonly listen: boolean
  readonly count: number | undefined
  /** The topic to publish and subscribe to, or undefined for broadcasts. */
  readonly topic: string | undefined
  /** A device name makes the subscription durable, so that the next run prints the messages missed in between. */
  readonly device: string | undefined
}

/** How long to wait for this client's own messages to be delivered back after they are acknowledged. */
const echoLimitMs = 2_000

export async function pipe(
  connection: Connection,
  { listen, count = Infinity, topic, device }: PipeSettings,
): Promise<void> {
  const done = new AbortController()
  const finish = (): void => done.abort()
  const requests = endRequests(finish)
  connection.once('closed', finish)
  connection.on('gap', ({ missed }) => reportError(`missed ${missed} messages: they are past log retention`))
  connection.on('warning', (text) => process.stderr.write(`${text}\n`))

  printPresence(connection)
  const source =
    topic === undefined ? connection : connection.subscribe(topic, { durable: device !== undefined })
  const printed = print(source, count, done)
  const { inFlight, ownPublished } = await publishInput(
    connection,
    topic === undefined ? {} : { topic },
    done.signal,
  )
  if (!done.signal.aborted) {
    await Promise.all(inFlight)
    if (listen || Number.isFinite(count)) await aborted(done.signal)
    else await printed.ownUpTo(ownPublished(), echoLimitMs)
  }
  await connection.close()
  requests.ignore()
  if (connection.error) throw connection.error
  checkCount(requests.received, printed.total(), count)
}

/** Prints messages as fast as stdout accepts them. The cluster keeps unread messages meanwhile. */
function print(source: AsyncIterable<Broadcast>, count: number, done: AbortController) {
  let total = 0
  let own = 0
  const write = async (): Promise<void> => {
    for await (const broadcast of source) {
      if (done.signal.aborted) return
      await writeOutput(`${broadcastLine(broadcast)}\n`, done.signal)
      total += 1
      if (broadcast.own) own += 1
      if (total >= count) done.abort()
    }
  }
  write().catch((error: unknown) => {
    // The other failures are a closed connection or stdout, and both are handled elsewhere.
    if (error instanceof NotAllowed || error instanceof Refused)
      reportError(`no longer receiving: ${error.message}`)
  })
  return {
    total: (): number => total,
    async ownUpTo(wanted: number, limitMs: number): Promise<void> {
      const startedMs = performance.now()
      while (own < wanted && performance.now() - startedMs < limitMs && !done.signal.aborted) await sleep(5)
    },
  }
}

function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve()
    else signal.addEventListener('abort', () => resolve())
  })
}
