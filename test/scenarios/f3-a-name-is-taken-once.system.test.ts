/** F3: a second registration of the same name at another server fails. */
import test from 'ava'
import { LineClient } from '../support/line-client.js'
import { RealCluster } from '../support/real-cluster.js'

test('F3: a name can be registered only once in the whole cluster', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  const a = await cluster.startServer('a')
  const b = await cluster.startServer('b', 'a')
  t.is(
    (await new LineClient(t, a.port).ask({ command: 'REGISTER', username: 'aaron', secret: 'x' }))['command'],
    'REGISTER_SUCCESS',
  )

  const second = new LineClient(t, b.port)
  const answer = await second.ask({ command: 'REGISTER', username: 'aaron', secret: 'y' })
  t.deepEqual(answer, {
    command: 'REGISTER_FAILED',
    info: 'aaron is already registered with the system',
    code: 'name-taken',
  })
  await second.untilClosed()
})

test('F3: of two registrations at once, at two servers, exactly one succeeds', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  const a = await cluster.startServer('a')
  const b = await cluster.startServer('b', 'a')
  for (let round = 0; round < 5; round++) {
    const clients = [a, b].map(({ port }) => new LineClient(t, port))
    const answers = await Promise.all(
      clients.map((client, i) =>
        client.ask({ command: 'REGISTER', username: `twin${round}`, secret: `s${i}` }),
      ),
    )
    t.deepEqual(answers.map((answer) => answer['command']).sort(), ['REGISTER_FAILED', 'REGISTER_SUCCESS'])
  }
})

test('F3: of two registrations during a partition, exactly one succeeds and the other gets an error', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  await cluster.startServer('a')
  const c = await cluster.startServer('c', 'a')
  await cluster.startServer('b', 'a')
  const d = await cluster.startServer('d', 'b')
  const names = ['ann', 'ben', 'cid', 'dan', 'eva', 'fay']
  // d is briefly an orphan, and forwards its registrations once it has a parent again.
  await cluster.kill('b')
  const outcomes = await Promise.all(
    names.map((username) =>
      Promise.all(
        [c, d].map(async ({ port }, k) => {
          const secret = `secret ${k}`
          const answer = await new LineClient(t, port).ask({ command: 'REGISTER', username, secret })
          return { secret, command: answer['command'], info: answer['info'] }
        }),
      ),
    ),
  )
  await cluster.untilShape('a c<a d<a')
  for (const [k, username] of names.entries()) {
    const [winner] = outcomes[k]!.filter(({ command }) => command === 'REGISTER_SUCCESS')
    const [loser] = outcomes[k]!.filter(({ command }) => command === 'REGISTER_FAILED')
    t.is(loser?.info, `${username} is already registered with the system`)
    for (const { port } of [c, d]) {
      const logIn = (secret: string | undefined): Promise<object> =>
        new LineClient(t, port).ask({ command: 'LOGIN', username, secret })
      t.like(await logIn(winner?.secret), { command: 'LOGIN_SUCCESS' })
      t.deepEqual(await logIn(loser?.secret), {
        command: 'LOGIN_FAILED',
        info: `wrong secret for ${username}`,
        code: 'bad-credentials',
      })
    }
  }
})
