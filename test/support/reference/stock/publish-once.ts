/** Publishes one message with the Node library, which trusts the system's CAs: SERVER USER PASSWORD TOPIC TEXT. */
import { connect } from '@jwp/client'

const [servers, username, secret, topic, text] = process.argv.slice(2) as [
  string,
  string,
  string,
  string,
  string,
]
const connection = await connect({ servers, username, secret, tls: {} })
await connection.send({ text }, { topic })
await connection.close()
