/** The data of feature level 3 in a fixture: history, policies, MQTT sessions, consumer groups and retained messages. */
import type { ExecutionContext } from 'ava'
import { eventually } from '@jwp/transport'
import { LineClient } from '../support/line-client.js'
import { RawMqtt } from '../support/raw-mqtt.js'

/**
 * The data is written twice. The `old` set is dropped from the log, so that it exists only in the state tables and the
 * history. The `new` set stays in the log.
 */
export const sets = ['old', 'new'] as const
export type DataSet = (typeof sets)[number]

/** Runs an operator command against the server. */
export type Operate = (...argv: string[]) => Promise<string>

const sessionOf = (set: DataSet) =>
  ({ clientId: `${set} sensor`, clean: false, properties: { sessionExpiryInterval: 0xffff_ffff } }) as const

async function joinGroup(t: ExecutionContext, port: number, set: DataSet): Promise<LineClient> {
  const worker = new LineClient(t, port)
  worker.send({ command: 'LOGIN', username: 'anonymous', features: ['topics', 'groups'], broadcasts: false })
  worker.send({ command: 'CONSUME', id: 1, group: `${set}-mailer`, filter: `${set}/jobs/#` })
  await worker.take('CONSUMING')
  return worker
}

export async function writeLevel3(
  t: ExecutionContext,
  port: number,
  jwp: Operate,
  set: DataSet,
): Promise<void> {
  await jwp('retention', 'set', `${set}/#`, '--age', '36500d')
  await jwp('access', 'deny', 'publish', `${set}/private/#`, '--who', 'anonymous')
  const sensor = new RawMqtt(t, port, 5)
  await sensor.connect(sessionOf(set))
  await sensor.subscribe(`${set}/commands`, { qos: 1 })
  await sensor.disconnect()
  const worker = await joinGroup(t, port, set)
  worker.send({ command: 'LOGOUT' })
  await worker.untilClosed()
  await eventually('the member has left', async () => {
    const { groups } = JSON.parse(await jwp('groups', '--json')) as { groups: { members: unknown[] }[] }
    return groups.every(({ members }) => members.length === 0)
  })
  const writer = new RawMqtt(t, port, 5)
  await writer.connect()
  for (const n of [1, 2, 3]) await writer.publish(`${set}/chat`, JSON.stringify({ n }))
  await writer.publish(`${set}/commands`, 'calibrate')
  await writer.publish(`${set}/jobs/mail`, JSON.stringify({ to: 'ann' }))
  await writer.publish(`${set}/state`, Buffer.of(0, 255), { retain: true })
  await writer.disconnect()
}

/** @param isRestored a restore from backup ends MQTT sessions */
export async function assertLevel3(
  t: ExecutionContext,
  port: number,
  jwp: Operate,
  isRestored: boolean,
): Promise<void> {
  const policies = await jwp('retention', 'list')
  for (const set of sets) {
    t.regex(policies, new RegExp(`${set}/# +36500d`))
    const page = await eventually('the history is read', async () => {
      const response = await fetch(`http://localhost:${port}/history?topic=${set}/chat`)
      const read = (await response.json()) as { messages: { activity: { n: number } }[]; gap?: string }
      return read.gap !== 'catching-up' && read
    })
    t.deepEqual([page.messages.map(({ activity }) => activity.n), page.gap], [[1, 2, 3], undefined], set)

    const sensor = new RawMqtt(t, port, 5)
    t.is((await sensor.connect(sessionOf(set))).sessionPresent, !isRestored, set)
    if (!isRestored) t.is(await sensor.text(), 'calibrate')
    await sensor.subscribe(`${set}/state`)
    t.like(await sensor.take('publish'), { retain: true, payload: Buffer.of(0, 255) })
    t.is(await sensor.publish(`${set}/private/x`, 'denied'), 0x87)

    const worker = await joinGroup(t, port, set)
    await worker.take('JOBS')
    t.like(await worker.take('ACTIVITY_BROADCAST'), { activity: { to: 'ann' } })
  }
}
