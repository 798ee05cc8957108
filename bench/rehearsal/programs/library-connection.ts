import { connect, type Connection } from '@jwp/client'
import { publicName } from '#support/reference/credentials.js'
import { proxyPorts } from '#support/reference/proxies.js'
import { watchConnection } from './chat.js'
import { passwordOf, record } from './harness.js'

/** Connects with the library through HAProxy, and records what happens to the connection. */
export async function openConnection(name: string): Promise<Connection> {
  const servers = [`${publicName}:${proxyPorts.tcp}`]
  const connection = await connect({ servers, tls: {}, username: name, secret: passwordOf(name) })
  watchConnection(connection, name, record, 'haproxy')
  return connection
}
