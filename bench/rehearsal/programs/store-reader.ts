/** Records what each server stores of the tenant's messages, and with the name `devices` of the fleet's too. It then exits. */
import { connect } from '@jwp/client'
import { users } from '../population.js'
import { flush, passwordOf, record, recordUnwanted, settings } from './harness.js'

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
  if (readsDevices) record(server, { saw: 'retained', values })
  const { messages } = await connection.history('tenant/#', { limit: 1_000 })
  for (const { activity } of messages) recordUnwanted(server, activity['text'] as string, true)
  await connection.close()
}
flush()
process.exit(0)
