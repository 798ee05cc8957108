/** A Node client of the chat. Arguments: the cluster's address, the password of `backend`, and filters to read. */
import { connect } from '@jwp/client'
import { publishOnRequest } from './publish-on-request.js'

const [address = '', secret = '', ...filters] = process.argv.slice(2)
const connection = await connect({ servers: [address], tls: {}, username: 'backend', secret })
connection.on('disconnected', (_, why) => console.log(`disconnected ${why}`))
if (filters.length > 0) {
  const subscription = connection.subscribe(filters)
  void subscription.forEach(({ activity }) => console.log(`got ${String(activity['text']).length}`))
  await subscription.ready
}
// A client that reads the chat plays the phone's part.
const topic = filters.length === 0 ? 'dev/lamp/down' : 'dev/lamp/up'
await publishOnRequest((message) => connection.send(message, { topic }))
