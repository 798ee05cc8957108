/**
 * The client in a pipe: each line of input is published, each broadcast is a line of output. It ends when its input
 * has ended and the network has acknowledged everything.
 */
import type { Broadcast, Connection } from '@jwp/client'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { endRequests } from '../run/end-request.js'
import { checkCount } from '../run/unmet-count.js'
import { broadcastLine } from './broadcast-line.js'
import { printPresence } from './presence-lines.js'
import { complain, publishInput } from './publish-input.js'

export interface PipeSettings {
  readonly listen: boolean
  readonly count: number | undefined
  /** Published to, and printed; undefined: what is for everybody. */
  readonly topic: string | undefined
  /** With it, what comes to the topic while this program does not run is printed by the next one. */
  readonly device: string | undefined
}

/** For our own broadcasts to come back after their acknowledgement. */
const echoLimitMs = 2_000

export async function pipe(
  connection: Connection,
  { listen, count = Infinity, topic, device }: PipeSettings,
): Promise<void> {
  const done = new AbortController()
  const finish = (): void => done.abort()
  const requests = endRequests(finish)
  connection.once('closed', finish)
  connection.on('gap', ({ missed }) => complain(`missed ${missed} messages: they are past log retention`))

  printPresence(connection)
  const source =
    topic === undefined ? connection : connection.subscribe(topic, { durable: device !== undefined })
  const printed = print(source, count, done)
  const { underWay, ownPublished } = await publishInput(
    connection,
    topic === undefined ? {} : { topic },
    done.signal,
  )
  if (!done.signal.aborted) {
    await Promise.all(underWay)
    if (listen || Number.isFinite(count)) await aborted(done.signal)
    else await printed.ownUpTo(ownPublished(), echoLimitMs)
  }
  await connection.close()
  requests.ignore()
  if (connection.error) throw connection.error
  checkCount(requests.received, printed.total(), count)
}

/** Writes broadcasts as fast as the reader takes them; the network waits for us, and keeps what we have not read. */
function print(source: AsyncIterable<Broadcast>, count: number, done: AbortController) {
  let total = 0
  let own = 0
  const write = async (): Promise<void> => {
    for await (const broadcast of source) {
      if (done.signal.aborted) return
      if (!process.stdout.write(`${broadcastLine(broadcast)}\n`))
        await once(process.stdout, 'drain', { signal: done.signal })
      total += 1
      if (broadcast.own) own += 1
      if (total >= count) done.abort()
    }
  }
  // Its end is the connection's, or the reader's; both are noticed elsewhere.
  write().catch(() => undefined)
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
