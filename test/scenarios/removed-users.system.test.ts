/** The effects of bans and deletions on a user's wills, sessions and other stored state. */
import { connect, register } from '@jwp/client'
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { RawMqtt, type ConnectFields } from '../support/raw-mqtt.js'
import { RealCluster } from '../support/real-cluster.js'

/** Users and operators are at b, and the root is a. */
async function start(t: ExecutionContext, ...flags: string[]) {
  const cluster = new RealCluster(t)
  await cluster.startServer('a', undefined, flags)
  const { port } = await cluster.startServer('b', 'a', flags)
  const jwp = async (line: string): Promise<string> => {
    const command = cluster.start('tool', 0, [...line.split(' '), '-rp', String(port)])
    t.is(await command.ended, 0, `${line}: ${command.printed()}`)
    return command.printed()
  }
  const device = async (username: string, clientId: string, fields: ConnectFields = {}) => {
    const client = new RawMqtt(t, port, 5)
    const persistent = { clean: false, properties: { sessionExpiryInterval: 3_600 } }
    const connack = await client.connect({
      username,
      password: Buffer.from('pw'),
      clientId,
      ...persistent,
      ...fields,
    })
    return Object.assign(client, { connack })
  }
  const add = (username: string) => jwp(`users add ${username} --new-secret pw`)
  return { cluster, port, jwp, device, add, login: { servers: `localhost:${port}`, secret: 'pw' } }
}

test('only unban lifts a ban, whatever becomes of the account', async (t) => {
  const { jwp, add, login } = await start(t)
  const ann = { ...login, username: 'ann' }
  await add('ann')
  await jwp('users ban ann --reason spam')
  t.regex(await jwp('users delete ann'), /ann stays banned/)
  await t.throwsAsync(register(ann), { code: 'banned' })
  t.regex(await jwp('users list --all'), /ann.*banned.*spam/)
  t.regex(await add('ann'), /ann stays banned/)
  await t.throwsAsync(connect(ann), { code: 'banned', message: /spam/ })
  await jwp('users unban ann')
  await (await connect(ann)).close()

  await jwp('users ban ann')
  await jwp('users delete ann')
  await jwp('users unban ann')
  await register(ann)
  await (await connect(ann)).close()
  t.deepEqual(
    (await jwp('log --admin')).match(/\w+(?= ann)/g),
    'add ban delete add unban ban delete unban'.split(' '),
  )
})

test('a banned or deleted user publishes no will, and a kicked one does', async (t) => {
  const { cluster, jwp, device, add } = await start(t)
  const watcher = new RawMqtt(t, cluster.server('a').port, 5)
  await watcher.connect()
  await watcher.subscribe('wills')
  const will = (payload: string, willDelayInterval: number) => ({
    will: { topic: 'wills', payload: Buffer.from(payload), properties: { willDelayInterval } },
  })
  const clients = []
  for (const action of ['ban', 'delete', 'kick']) {
    await add(action)
    await device(action, 'at once', will(`${action} at once`, 0))
    await device(action, 'delayed', will(`${action} delayed`, 1))
    clients.push(await device(action, 'offline', will(`${action} offline`, 3_000)))
  }
  for (const client of clients) client.socket.destroy()
  await eventually(
    'three are offline',
    async () => (await jwp('sessions')).match(/offline since/g)?.length === 3,
  )
  for (const action of ['ban', 'delete', 'kick']) await jwp(`users ${action} ${action}`)
  await add('delete')
  await jwp('users unban ban')
  // A clean start makes a pending will due.
  for (const action of ['ban', 'delete', 'kick']) await device(action, 'offline', { clean: true })
  const heard = []
  while (heard.length < 3) heard.push(await watcher.text())
  await watcher.publish('wills', 'last')
  t.deepEqual(await watcher.messagesUntil('last'), [])
  t.deepEqual(heard.sort(), ['kick at once', 'kick delayed', 'kick offline'])
  t.true((await device('ban', 'delayed')).connack.sessionPresent, 'a ban keeps the sessions')
})

test('a ban drops the wills at a lost server, also if it is lifted before they are due', async (t) => {
  const { cluster, jwp, device, add } = await start(t, '--mqtt-will-grace', '1h')
  const { port } = await cluster.startServer('c', 'a', ['--mqtt-will-grace', '1h'])
  await add('ann')
  const login = { username: 'ann', password: Buffer.from('pw'), clientId: 'lamp' }
  await new RawMqtt(t, port, 5).connect({ ...login, will: { topic: 'wills', payload: Buffer.from('gone') } })
  await cluster.kill('c')
  await jwp('users ban ann')
  await eventually('its connection has ended', async () => !(await jwp('sessions')).includes('lamp'))
  await jwp('users unban ann')
  const watcher = await device('ann', 'watcher')
  await watcher.subscribe('wills')
  await (await device('ann', 'lamp')).publish('wills', 'last')
  t.deepEqual(await watcher.messagesUntil('last'), [])
})

test('deleting an account frees its MQTT sessions, and the command reports what data remains', async (t) => {
  const { cluster, jwp, device, add } = await start(t, '--mqtt-max-sessions', '32')
  const ids = Array.from({ length: 20 }, (_, k) => `${k}`.padEnd(k === 0 ? 300 : 5, 'x'))
  await Promise.all([add('fleet'), add('other')])
  await (await device('other', 'kept')).disconnect()
  for (const [k, id] of ids.entries()) {
    const client = await device('fleet', id)
    await client.subscribe(k === 1 ? '$share/workers/jobs' : 'commands', { qos: 1 })
    if (k === 2) await client.publish('state', 'on', { retain: true })
    if (k % 2 === 1) await client.disconnect()
  }
  t.regex(await jwp('users delete fleet'), /the retained messages .*of fleet stay/)
  t.notRegex(await jwp('sessions'), /fleet/)
  await eventually(
    'its shared subscription has ended',
    async () => !(await jwp('groups')).includes('workers'),
  )
  await add('fleet')
  for (const id of ids) t.like((await device('fleet', id)).connack, { reasonCode: 0, sessionPresent: false })

  // A new root must not delete the sessions of the new account with the same name.
  await cluster.kill('a')
  await cluster.untilOneTree('b')
  t.true((await device('fleet', ids[0]!)).connack.sessionPresent)
  t.true((await device('fleet', ids[5]!)).connack.sessionPresent)
  t.true((await device('other', 'kept')).connack.sessionPresent)
})
