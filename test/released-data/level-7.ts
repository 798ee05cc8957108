/**
 * The data of feature level 7 in a fixture: passwords with the fast hash, a large MQTT message, and a persistent MQTT
 * session with one copy of a message per Subscription Identifier.
 */
import { connect } from '@jwp/client'
import type { ExecutionContext } from 'ava'
import { RawMqtt } from '../support/raw-mqtt.js'
import { sets, type DataSet, type Operate } from './level-3.js'

const passwordOf = (set: DataSet): string => `${set}Qm7RkT2vXw9LpZc4HbN8s`
/** Its stored form exceeds the 2 MiB that level 6 allows. */
const firmware = Buffer.alloc(1_900_000, Buffer.of(0, 255, 128))
const flowOf = (set: DataSet) =>
  ({ clientId: `${set} flow`, clean: false, properties: { sessionExpiryInterval: 0xffff_ffff } }) as const

export async function writeLevel7(
  t: ExecutionContext,
  port: number,
  jwp: Operate,
  set: DataSet,
): Promise<void> {
  await jwp('users', 'add', `${set}-lamp`, '--new-secret', passwordOf(set), '--random-secret')
  const flow = new RawMqtt(t, port, 5)
  await flow.connect(flowOf(set))
  for (const [k, filter] of [`${set}/flow/a`, `${set}/flow/+`].entries())
    await flow.subscribe(filter, { qos: 1 }, { subscriptionIdentifier: k + 1 })
  await flow.disconnect()
  const writer = new RawMqtt(t, port, 5)
  await writer.connect()
  for (const name of ['a', 'end']) await writer.publish(`${set}/flow/${name}`, name)
  await writer.publish(`${set}/firmware`, firmware, { retain: true })
  await writer.disconnect()
}

/** @param isRestored a restore from backup ends MQTT sessions */
export async function assertLevel7(t: ExecutionContext, port: number, isRestored: boolean): Promise<void> {
  for (const set of sets) {
    const login = { servers: [`localhost:${port}`], username: `${set}-lamp`, broadcasts: false }
    await (await connect({ ...login, secret: passwordOf(set) })).close()

    const flow = new RawMqtt(t, port, 5)
    t.is((await flow.connect(flowOf(set))).sessionPresent, !isRestored, set)
    if (!isRestored) {
      const copies = await flow.messagesUntil('end')
      t.deepEqual(copies.map(({ properties }) => properties?.subscriptionIdentifier).sort(), [1, 2], set)
    }
    await flow.subscribe(`${set}/firmware`)
    t.true(firmware.equals((await flow.take('publish')).payload as Buffer), set)
  }
}
