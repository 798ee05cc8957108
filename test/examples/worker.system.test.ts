/** The work queue of `examples/worker`. */
import { connect } from '@jwp/client'
import test from 'ava'
import { ExampleProgram } from '../support/example-program.js'
import { RealCluster } from '../support/real-cluster.js'

test('the example worker factorises numbers, and an invalid job becomes a dead letter', async (t) => {
  const cluster = new RealCluster(t)
  const { port } = await cluster.startServer('a')
  const worker = new ExampleProgram(cluster, 'worker/worker.js', `localhost:${port}`)
  await worker.shows(/waiting for jobs/)
  const operator = await connect({ servers: [`localhost:${port}`] })
  t.teardown(() => operator.close({ now: true }))
  const dead = operator.subscribe('$dead/factorisers/#')
  await dead.ready
  for (const text of ['many', '360'])
    await cluster.start('pub', 0, ['pub', 'jobs/factorise', text, '-rp', `${port}`]).ended
  t.is(await worker.shows(/^360/), '360 = 2 × 2 × 2 × 3 × 3 × 5')
  const letter = await dead[Symbol.asyncIterator]().next()
  t.like(letter.value, { topic: '$dead/factorisers/jobs/factorise', activity: { text: 'many' } })
})
