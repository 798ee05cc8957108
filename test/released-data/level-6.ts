/**
 * The data of feature level 6 in a fixture: connection events, message properties, room members that have left, an
 * expired publisher, and an MQTT session whose progress is its server's watermark.
 */
import { connect, type Connection } from '@jwp/client'
import { eventually } from '@jwp/transport'
import type { ExecutionContext } from 'ava'
import { LineClient, type Line } from '../support/line-client.js'
import { RawMqtt } from '../support/raw-mqtt.js'
import { sets, type DataSet, type Operate } from './level-3.js'

const properties = { contentType: 'text/plain', userProperties: { unit: 'C', via: ['hub', 'gateway'] } }
const resumable = {
  command: 'LOGIN',
  username: 'anonymous',
  features: ['ack', 'resume', 'topics'],
  broadcasts: false,
}
const display = { clientId: 'display', clean: false, properties: { sessionExpiryInterval: 0xffff_ffff } }

export async function writeLevel6(
  t: ExecutionContext,
  port: number,
  jwp: Operate,
  set: DataSet,
): Promise<void> {
  if (set === 'old') {
    await jwp('retention', 'set', '$sys/clients', '--age', '36500d')
    await jwp('access', 'allow', 'subscribe', '$sys/clients', '--who', 'user:ann')
  }
  const visitor = new RawMqtt(t, port, 5)
  await visitor.connect({ clientId: `${set} visitor` })
  await visitor.disconnect()

  const writer = await connect({ servers: [`localhost:${port}`], broadcasts: false })
  await writer.sendRaw(`${set}/celsius`, '21.5', properties)
  const room = writer.presence(`${set}/lobby`)
  await room.set({ typing: true })
  await room.leave()
  await writer.close()
}

/** Needs a short `--session-lifetime`. @returns the publisher's LOGIN_SUCCESS */
export async function writeExpiredPublisher(t: ExecutionContext, port: number, jwp: Operate): Promise<Line> {
  const client = new LineClient(t, port)
  const login = await client.ask(resumable)
  client.send({ command: 'ACTIVITY_MESSAGE', id: 1, topic: 'once', activity: {} })
  await client.take('ACTIVITY_ACK')
  client.send({ command: 'LOGOUT' })
  await eventually('the publisher expires', async () => {
    const entries = (await jwp('log', '--json')).split('\n')
    return entries.some(
      (entry) => entry.includes('"kind":"expire"') && entry.includes(String(login['publisher'])),
    )
  })
  return login
}

/** The session stays connected until its server is killed, so that no disconnect records its progress. */
export async function writeWatermark(t: ExecutionContext, port: number, jwp: Operate): Promise<void> {
  const client = new RawMqtt(t, port, 5)
  await client.connect(display)
  await client.subscribe('display', { qos: 1 })
  await client.publish('display', 'before the upgrade')
  client.send({ cmd: 'puback', messageId: (await client.take('publish')).messageId! })
  await eventually('the watermark rises', async () =>
    /before the upgrade.*watermark/s.test(await jwp('log', '--json')),
  )
}

export async function assertLevel6(t: ExecutionContext, ann: Connection): Promise<void> {
  const events = (await ann.history('$sys/clients', { limit: 1_000 })).messages.map(
    ({ activity }) => activity,
  )
  for (const set of sets) {
    t.like(
      events.filter(({ clientId }) => clientId === `${set} visitor`),
      [{ event: 'connected' }, { event: 'disconnected', reason: 'normal' }, undefined],
    )
    t.like((await ann.history(`${set}/celsius`)).messages, [properties, undefined])
    const room = ann.presence(`${set}/lobby`)
    await room.ready
    t.is(room.members.size, 0)
  }
}

/** Neither the expired publisher nor the MQTT session repeats a message. A backup has no sessions. */
export async function assertLevel6Sessions(t: ExecutionContext, port: number, expired: Line): Promise<void> {
  const resume = { session: expired['session'], publisher: expired['publisher'] }
  t.like(await new LineClient(t, port).ask({ ...resumable, resume }), {
    publisher: resume.publisher,
    expect: 2,
  })

  const client = new RawMqtt(t, port, 5)
  t.true((await client.connect(display)).sessionPresent)
  await client.publish('display', 'after the upgrade')
  t.is(await client.text(), 'after the upgrade')
}
