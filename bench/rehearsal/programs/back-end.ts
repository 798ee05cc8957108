/**
 * The back end. It sends commands to the devices, and reads their states in three ways: with a shared subscription, with
 * a consumer group and with a plain subscription, which also watches the wills and the tenant. This program also runs
 * the dashboard, the one-shot publishers, the tenant and four members of the chat.
 */
import type { Connection } from '@jwp/client'
import { Random } from '@jwp/protocol'
import {
  busyDevices,
  busyEveryMs,
  chatEveryMs,
  deviceName,
  statesPerCommand,
  users,
  usesQosTwo,
} from '../population.js'
import { joinChat } from './chat.js'
import { startCounting } from './counter.js'
import { openDashboard } from './dashboard.js'
import { every, follow, record, recordReceipt, recordUnwanted, settings } from './harness.js'
import { openConnection } from './library-connection.js'
import { MqttSession } from './mqtt-session.js'
import { OneShot } from './one-shot.js'
import { joinRoom } from './room.js'
import { startTenant } from './tenant.js'

const states = { filter: 'dev/+/state', streams: ['state/'] }

const commander = new MqttSession(users.commander[0], undefined)
await commander.ready

for (const name of users.shared)
  await new MqttSession(
    name,
    { ...states, filter: `$share/shared/${states.filter}`, qos: 1, group: 'shared' },
    { protocolVersion: 5 },
  ).ready

for (const name of users.workers) {
  const connection = await openConnection(name)
  await connection.consume(states.filter, { group: 'workers', concurrency: 32 }, ({ activity }) =>
    recordReceipt(name, activity['text'] as string),
  )
  record(name, { saw: 'subscribed', streams: states.streams, group: 'workers', isUninformed: true })
}

const [archive] = users.archive
const subscription = (await openConnection(archive)).subscribe([states.filter, 'dev/+/status', 'tenant/#'])
void subscription.forEach(({ topic, activity, past, time, timestamp }) => {
  const [prefix, device, leaf] = topic!.split('/') as [string, string, string]
  const text = activity['text'] as string
  if (past === 'retained') return
  if (prefix === 'tenant') recordUnwanted(archive, text, false)
  else if (leaf === 'state') recordReceipt(archive, text, timestamp)
  else record(archive, { saw: 'status', device, text, publishedMs: time.getTime() })
})
await subscription.ready
record(archive, { saw: 'subscribed', streams: states.streams, audience: 'states' })

await openDashboard(users.dashboard[0])

await new MqttSession(users.listener[0], { filter: 'chat/#', qos: 2, streams: ['chat/'], audience: 'chat' })
  .ready

const chatters: { name: string; connection: Connection; send: () => void }[] = []
for (const name of users.chatters) {
  const connection = await openConnection(name)
  chatters.push({ name, connection, send: await joinChat(connection, name, record) })
  await joinRoom(connection, name)
}

const random = new Random(settings.seed)
const command = (devices: number): void => {
  const device = deviceName(random.below(Math.min(devices, settings.devices)))
  commander.publish(`command/${device}`, `dev/${device}/command`, { qos: 2 })
}
await follow(() => {
  const stops = [
    every((1_000 * statesPerCommand) / settings.rate, () => command(settings.devices)),
    every((busyEveryMs * statesPerCommand) / busyDevices, () => command(busyDevices)),
    ...users.oneShots.map((name, k) => new OneShot(name, usesQosTwo(k) ? 2 : 1).start()),
    ...settings.servers.map(startTenant),
    ...chatters.map(({ send }) => every(chatEveryMs, send, random.between(0, chatEveryMs))),
    // The available mode refuses compare-and-set.
    ...(settings.isStrict ? chatters.map(({ connection, name }) => startCounting(connection, name)) : []),
  ]
  return () => stops.forEach((stop) => stop())
})
