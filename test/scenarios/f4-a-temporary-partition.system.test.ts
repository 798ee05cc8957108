/**
 * F4: a parent is killed, and -time_before_reconnect keeps the tree partitioned for a while. A message published
 * meanwhile reaches both the other side and the client that lost its server and logged in elsewhere.
 */
import test from 'ava'
import { connect } from '@jwp/client'
import { eventually } from '@jwp/transport'
import { Workload, textsOf } from '../support/workload.js'
import { kill, NamedClients, printedTexts, untilOnline, untilPrinted } from '../support/named-clients.js'
import { RealCluster } from '../support/real-cluster.js'

test('F4: a message sent during a partition reaches all clients once the tree has healed', async (t) => {
  const cluster = new RealCluster(t, { productTimeouts: true })
  await cluster.startClock()
  await cluster.startServer('a')
  await cluster.startServer('b', 'a', ['-time_before_reconnect', '10000'])
  await cluster.startServer('c', 'b', ['-time_before_reconnect', '10000'])
  const workload = new Workload(t, cluster)
  await workload.join('a', 'b', 'c')
  const [atA, atB, atC] = workload.members

  await cluster.kill('b')
  await eventually('c is apart', async () =>
    (await cluster.status('c'))?.role === 'orphan' ? true : undefined,
  )
  await atA!.connection.send({ text: 'while apart' })
  t.is((await cluster.status('c'))?.role, 'orphan', 'c waits as it was told')
  // b's client has the server list, and fails over by itself.
  await eventually('the lost client is online again', () =>
    atB!.connection.server === undefined ? undefined : true,
  )
  const late = await connect({ servers: [`localhost:${cluster.server('a').port}`] })
  t.teardown(() => late.close({ now: true }))

  await cluster.untilShape('a c<a')
  for (const member of [atA!, atB!, atC!]) {
    await eventually(`${member.letter} has the message`, () =>
      textsOf(member).includes('while apart') ? true : undefined,
    )
    t.is(textsOf(member).filter((text) => text === 'while apart').length, 1)
  }
})

test('F4: a registered user whose server and program die logs in elsewhere, and has missed nothing', async (t) => {
  const cluster = new RealCluster(t, { productTimeouts: true })
  await cluster.startClock()
  await cluster.startServer('a')
  await cluster.startServer('b', 'a')
  await cluster.startServer('c', 'b', ['-time_before_reconnect', '10000'])
  const clients = new NamedClients(t, cluster)
  const atA = await clients.observeAt('a')
  const atC = await clients.observeAt('c')
  const heardAtC: string[] = []
  atC.on('broadcast', ({ activity }) => heardAtC.push(activity['text'] as string))
  await clients.register('ann', 'b')
  const first = await clients.start('ann', 'b', atA)
  await atA.send({ text: 'before' })
  await untilPrinted(first, 'before')

  first.child.kill('SIGSTOP')
  await cluster.kill('b')
  // Publish at once. A message enters Ann's backlog only while she counts as online, which ends half a second after her
  // server dies.
  await Promise.all([atA.send({ text: 'while apart' }), kill(first)])
  t.is((await cluster.status('c'))?.role, 'orphan', 'c waits as it was told')
  await untilOnline(atA, 'ann', false)
  const next = await clients.start('ann', 'a', atA)
  await untilPrinted(next, 'while apart')
  await cluster.untilShape('a c<a')
  await atA.send({ text: 'whole again' })
  await untilPrinted(next, 'whole again')
  await eventually('c has it all', () => (heardAtC.includes('whole again') ? true : undefined))
  t.deepEqual(
    printedTexts(next).filter((text, k) => k > 0 || text !== 'before'),
    ['while apart', 'whole again'],
  )
  t.deepEqual(heardAtC, ['before', 'while apart', 'whole again'])
})
