/** The data of feature level 5 in a fixture: dead letters that carry their reason and can be retried. */
import { connect, type Connection } from '@jwp/client'
import { eventually } from '@jwp/transport'
import type { ExecutionContext } from 'ava'
import { sets, type DataSet, type Operate } from './level-3.js'

const groupOf = (set: DataSet) => ({ group: `${set}-printer`, maxAttempts: 1 })

const deadLetterOf = (connection: Connection, set: DataSet) =>
  eventually('the dead letter is in the history', async () => {
    const { messages } = await connection.history(`$dead/${groupOf(set).group}/#`)
    return messages[0]
  })

export async function writeLevel5(port: number, set: DataSet): Promise<void> {
  const worker = await connect({ servers: [`localhost:${port}`], broadcasts: false })
  const consumer = await worker.consume(`${set}/print`, groupOf(set), () => {
    throw new Error('out of paper')
  })
  await worker.send({ pages: 3 }, { topic: `${set}/print` })
  await deadLetterOf(worker, set)
  await consumer.stop()
  await worker.close()
}

export async function assertLevel5(t: ExecutionContext, worker: Connection, jwp: Operate): Promise<void> {
  for (const set of sets) {
    const { deadLetter } = await deadLetterOf(worker, set)
    t.like(deadLetter, { reason: 'failed', attempts: 1, topic: `${set}/print` })
    t.regex(deadLetter!.error!, /out of paper/)
    const pages: unknown[] = []
    await worker.consume(`${set}/print`, groupOf(set), ({ activity }) => void pages.push(activity['pages']))
    t.regex(await jwp('groups', 'retry', groupOf(set).group), /^0 /)
    t.is(await eventually('the job runs again', () => pages[0]), 3)
  }
}
