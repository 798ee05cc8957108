/** Clients that stay for the whole soak test: steady publishers, a publisher of retained messages, and subscribers. */
import type { Connection } from '@jwp/client'
import { pause } from '../processes.js'
import { text, type Crowd } from './crowd.js'

/** Number of topics that have a retained message at any one time. */
const keptTopics = 200

/** Publishes at a steady rate until the run ends. Without `topic`, it broadcasts. */
export async function write(crowd: Crowd, perSecond: number, topic?: string): Promise<void> {
  const connection = await crowd.connect({ ...(await crowd.register('writer')), broadcasts: false })
  const stream = crowd.ledger.open('writer')
  const begin = performance.now()
  for (let sent = 0; !crowd.isOver; await pause(50))
    for (; sent < ((performance.now() - begin) / 1_000) * perSecond; sent++)
      crowd.track('writing', crowd.publish(connection, stream, topic))
  await connection.close()
}

/** Publishes each retained message to a new topic, and clears the oldest topic once there are `keptTopics`. */
export async function churnRetainedTopics(crowd: Crowd, perSecond: number): Promise<void> {
  const connection = await crowd.connect({ ...(await crowd.register('librarian')), broadcasts: false })
  const put = (n: number, activity: object): ReturnType<Connection['send']> =>
    connection.send({ ...activity }, { topic: `news/${n}`, retain: true })
  for (let n = 1; !crowd.isOver; n++) {
    await put(n, { text })
    crowd.tally.add('topics used')
    if (n > keptTopics) await put(n - keptTopics, {})
    await pause(1_000 / perSecond)
  }
  await connection.close()
}

/** Connects a client that records every message in the ledger. Resolves once it is subscribed. */
export async function witness(crowd: Crowd, name: string): Promise<Connection> {
  const { ledger, tally } = crowd
  const connection = await crowd.connect(await crowd.register(name))
  connection.on('gap', ({ missed }) => {
    tally.add('activities that a witness was told to have missed', missed)
  })
  connection.on('broadcast', ({ activity }) => {
    ledger.heard(name, activity)
  })
  const all = connection.subscribe('#')
  const listen = async (): Promise<void> => {
    for await (const { activity, past } of all) if (past === undefined) ledger.heard(name, activity)
  }
  listen().catch((error: unknown) => {
    tally.failed('a witness', error)
  })
  await all.ready
  return connection
}
