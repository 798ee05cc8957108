/**
 * D2: a server whose disk is full reports it and leaves gracefully with exit code 1. Its clients continue elsewhere
 * without loss. An unusable data folder is reported at start-up.
 */
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually, freePort } from '@jwp/transport'
import test from 'ava'
import { Workload } from '../support/workload.js'
import { RealCluster } from '../support/real-cluster.js'

/**
 * Simulates a full disk by limiting each file to 8 MiB, the initial size of the two journal files. The write that fills
 * a journal extends past that size and fails. With long messages, this happens within seconds.
 */
const fileLimitKib = 8_192
const paddingBytes = 20_000

test('D2: a server whose disk is full leaves gracefully, and its clients lose nothing', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  await cluster.startServer('a')
  await cluster.startServer('b', 'a')
  const folder = join(cluster.folder, 'data-c')
  await cluster.startServer('c', 'a', ['--data', folder], { fileLimitKib })
  const workload = new Workload(t, cluster)
  await workload.join('a', 'b', 'c')
  await workload.publishSteadily({ paddingBytes })

  t.is(await cluster.server('c').ended, 1)
  const said = cluster.server('c').printed()
  t.regex(said, /cannot write to .*data-c: file size limit exceeded: raise it/)
  t.regex(said, /stopped: cannot write/)
  await eventually('a has no such child any more', async () =>
    (await cluster.status('a'))?.children.length === 1 ? true : undefined,
  )
  await workload.untilAcknowledged(100)
  await workload.assertDelivery()

  // Without the size limit, the server continues from its stored data.
  await cluster.startServer('c', 'a', ['--data', folder])
  await eventually('it has caught up, wherever it hangs', async () => {
    const [a, c] = await Promise.all([cluster.status('a'), cluster.status('c')])
    return a !== undefined && c?.log.applied === a.log.last ? true : undefined
  })
})

test('D2: a root whose disk is full hands over to an in-sync child', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  await cluster.startServer('a', undefined, ['--data', join(cluster.folder, 'data-a')], { fileLimitKib })
  await cluster.startServer('b', 'a', ['--data', join(cluster.folder, 'data-b')])
  await cluster.startServer('c', 'a', ['--data', join(cluster.folder, 'data-c')])
  const workload = new Workload(t, cluster)
  await workload.join('a', 'b', 'c')
  await workload.publishSteadily({ paddingBytes })
  t.is(await cluster.server('a').ended, 1)
  await cluster.untilOneTree('b', 'c')
  await workload.untilAcknowledged(100)
  await workload.assertDelivery()
})

test('D2: an unusable data folder is reported at start-up, and left unchanged', async (t) => {
  const cluster = new RealCluster(t)
  const folder = join(cluster.folder, 'letters')
  mkdirSync(folder)
  writeFileSync(join(folder, 'letter.txt'), 'dear reader')
  const port = await freePort()
  const server = cluster.start('x', port, ['server', '-lp', String(port), '--data', folder])
  t.is(await server.ended, 1)
  t.regex(
    server.printed(),
    /^error: .*letters is not empty and is not a JWP data directory \(it contains letter\.txt\)/m,
  )
  t.deepEqual(readdirSync(folder), ['letter.txt'])
})
