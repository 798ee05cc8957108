/**
 * Records what each server stores of the tenant's messages, and exits. With the name `devices`, it also records the
 * fleet's retained messages, the history of one stream and the users who are online.
 */
import { connect, type Connection } from '@jwp/client'
import { keptStream, users } from '../population.js'
import { flush, passwordOf, record, recordUnwanted, settings } from './harness.js'

/** Small pages, so that there are many boundaries between them. */
async function recordHistory(connection: Connection, server: string): Promise<void> {
  const limit = 20
  const pages = [await connection.history(keptStream, { limit })]
  while (pages[0]!.more)
    pages.unshift(await connection.history(keptStream, { limit, before: pages[0]!.cursor }))
  record(server, {
    saw: 'history',
    stream: keptStream,
    numbers: pages.flatMap(({ messages }) => messages.map(({ activity }) => activity['n'] as number)),
    hasGap: pages.some(({ gap }) => gap !== undefined),
  })
}

const [username] = users.inspector
const readsDevices = settings.names.includes('devices')
for (const server of settings.servers) {
  const connection = await connect({
    servers: [`${server}:3781`],
    tls: {},
    username,
    secret: passwordOf(username),
    // Otherwise the library would reconnect to get its acknowledgement, and the last message could overtake others.
    maxBuffered: 1_000_000,
    presence: readsDevices,
  })
  const values: Record<string, string> = {}
  const subscription = connection.subscribe(['tenant/#', readsDevices ? 'dev/#' : 'dev/end/+'])
  await subscription.ready
  // The retained messages precede this one.
  await connection.send({}, { topic: `dev/end/${server}` })
  for await (const { topic, activity } of subscription) {
    if (topic === `dev/end/${server}`) break
    const text = activity['text'] as string
    if (topic!.startsWith('tenant/')) recordUnwanted(server, text, true)
    else values[topic!] = text
  }
  if (readsDevices) {
    record(server, { saw: 'retained', values })
    record(server, { saw: 'online', users: [...connection.online] })
    await recordHistory(connection, server)
  }
  const { messages } = await connection.history('tenant/#', { limit: 1_000 })
  for (const { activity } of messages) recordUnwanted(server, activity['text'] as string, true)
  await connection.close()
}
flush()
process.exit(0)
