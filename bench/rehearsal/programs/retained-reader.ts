/** Records the devices' retained messages at each of the given servers, and exits. */
import { connect } from '@jwp/client'
import { users } from '../population.js'
import { flush, passwordOf, record, settings } from './harness.js'

const [username] = users.archive
for (const server of settings.names) {
  const connection = await connect({
    servers: [`${server}:3781`],
    tls: {},
    username,
    secret: passwordOf(username),
    // Otherwise the library would reconnect to get its acknowledgement, and the last message could overtake others.
    maxBuffered: 1_000_000,
  })
  const values: Record<string, string> = {}
  const subscription = connection.subscribe('dev/#')
  await subscription.ready
  // The retained messages precede this one.
  await connection.send({}, { topic: `dev/end/${server}` })
  for await (const { topic, activity } of subscription) {
    if (topic === `dev/end/${server}`) break
    values[topic!] = activity['text'] as string
  }
  record(server, { saw: 'retained', values })
  await connection.close()
}
flush()
process.exit(0)
