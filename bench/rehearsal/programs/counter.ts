/** Increments a retained counter by compare-and-set, in competition with the other members of the chat. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Connection } from '@jwp/client'
import { chatEveryMs, counterTopic } from '../population.js'
import { record } from './harness.js'

async function increment(connection: Connection, name: string): Promise<void> {
  const beganMs = Date.now()
  const current = await connection.retained(counterTopic)
  const count = (current?.activity['count'] as number | undefined) ?? 0
  record(name, { saw: 'read', count, beganMs })
  const condition = { retain: true, ifLast: current?.cursor ?? null }
  await connection.send({ count: count + 1 }, { topic: counterTopic, ...condition })
  record(name, { saw: 'incremented', count: count + 1 })
}

/** @returns a function that stops it */
export function startCounting(connection: Connection, name: string): () => void {
  let isFinished = false
  void (async () => {
    while (!isFinished) {
      await increment(connection, name).catch((error: Error & { reason?: string }) => {
        if (error.reason !== 'conflict')
          record(name, { saw: 'failure', info: `could not increment the counter: ${String(error)}` })
      })
      // All competitors wake at the same moment, so that their writes conflict.
      await sleep(chatEveryMs - (Date.now() % chatEveryMs))
    }
  })()
  return () => (isFinished = true)
}
