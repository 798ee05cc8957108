/** `jwp groups` and the metrics of groups, against real servers. */
import type { GroupReport } from '@jwp/protocol'
import test, { type ExecutionContext } from 'ava'
import { until } from '../support/chat-history.js'
import { LineClient } from '../support/line-client.js'
import { RealCluster } from '../support/real-cluster.js'

async function logIn(t: ExecutionContext, port: number): Promise<LineClient> {
  const client = new LineClient(t, port)
  client.send({ command: 'LOGIN', username: 'anonymous', features: ['topics', 'groups'], broadcasts: false })
  await client.take('LOGIN_SUCCESS')
  return client
}

async function metricLines(port: number, name: string): Promise<string[]> {
  const text = await (await fetch(`http://localhost:${port}/metrics`)).text()
  return text.split('\n').filter((line) => line.startsWith(name))
}

test('groups are listed, measured and deleted at a server that has none of their members', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  // Use a long client timeout and a long lease, because the test's worker neither answers PING nor renews its lease.
  const a = await cluster.startServer('a', undefined, ['--no-balance', '--client-silence', '10min'])
  const b = await cluster.startServer('b', 'a', ['--no-balance'])
  await cluster.untilOneTree('a', 'b')
  const jwp = async (...argv: string[]): Promise<string> => {
    const command = cluster.start('groups', 0, ['groups', ...argv, '-rp', String(b.port)])
    return `${await command.ended} ${command.printed()}`
  }
  t.regex(await jwp(), /^0 no consumer groups/)

  const worker = await logIn(t, a.port)
  worker.send({
    command: 'CONSUME',
    id: 1,
    group: 'mailer',
    filter: 'jobs/#',
    concurrency: 2,
    maxAttempts: 1,
    leaseMs: 600_000,
  })
  worker.send({ command: 'CONSUME', id: 2, group: 'x"\u202ey', filter: 'other' })
  await worker.take('CONSUMING')
  await worker.take('CONSUMING')
  for (let k = 0; k < 6; k++)
    worker.send({ command: 'ACTIVITY_MESSAGE', topic: 'jobs/mail', activity: { k } })
  worker.send({ command: 'SETTLE', id: 1, failed: [(await worker.take('JOBS'))['first']] })

  const expected = Object.entries({ lag: 3, in_flight: 2, members: 1, dead_letters: 1, missed: 0 }).map(
    ([name, value]) => `jwp_group_${name}{group="mailer"} ${value}`,
  )
  await until('the metrics show the jobs', async () => {
    const lines = await metricLines(b.port, 'jwp_group_')
    return expected.every((line) => lines.includes(line))
  })
  t.true((await metricLines(b.port, 'jwp_group_lag')).includes('jwp_group_lag{group="x\\"\u202ey"} 0'))
  const listing = await jwp()
  t.regex(
    listing,
    /^0 NAME +FILTER +MEMBERS +LAG +IN FLIGHT +DEAD LETTERS +MISSED\nmailer +jobs\/# +1 +3 +2 +1 +0\nx"/,
  )
  t.false(listing.includes('\u202e'))
  t.regex(await jwp('show', 'mailer'), /USER +SERVER +CONCURRENCY +IN FLIGHT\nanonymous +\S+ +2 +2/)
  const { groups } = JSON.parse((await jwp('show', 'mailer', '--json')).slice(2)) as { groups: GroupReport[] }
  t.like(groups, [{ name: 'mailer', lag: 3, members: [{ concurrency: 2, inFlight: 2 }] }])

  for (const argv of [['mailer'], ['delete'], ['delete', 'a/b']]) t.regex(await jwp(...argv), /^2 /)
  t.regex(await jwp('delete', 'mailer'), /^0 done/)
  t.like(await worker.take('CONSUME_FAILED'), { id: 1, code: 'group-deleted' })
  for (const action of ['show', 'delete'])
    t.regex(await jwp(action, 'mailer'), /^1 [^]*there is no group "mailer"/)
  t.regex(await jwp(), /MISSED\nx"/)
})

test('consumer groups beyond the first hundred share one metrics label', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  const { port } = await cluster.startServer('a', undefined)
  const worker = await logIn(t, port)
  for (let id = 1; id <= 103; id++)
    worker.send({ command: 'CONSUME', id, group: `g${id}`, filter: 'jobs', transient: id !== 99 })
  await until('three groups are summed', async () =>
    (await metricLines(port, 'jwp_group_members')).includes('jwp_group_members{group="+"} 3'),
  )
  const lines = await metricLines(port, 'jwp_group_members')
  t.is(lines.length, 101)
  t.is(lines[0], 'jwp_group_members{group="g99"} 1')
})
