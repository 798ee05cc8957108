/** Socket.IO servers on the server hosts, with their clients on the client host. */
import { JwpDeployment, type Deployment } from '../deployment.js'
import type { Host } from '../host.js'
import type { Program } from '../program.js'
import type { Site } from '../site.js'
import { installStockPrograms } from './install.js'
import { startNodeProgram } from './node-program.js'

/** Starts a Socket.IO server that uses the JWP server on its own host, or the control's Redis. */
export async function startSocketIoServer(deployment: Deployment, host: Host): Promise<Program> {
  await installStockPrograms()
  const broker = [
    deployment instanceof JwpDeployment ? 'jwp' : 'redis',
    `${deployment.brokerHost(host).name}:3781`,
  ]
  const server = startNodeProgram(
    host,
    'socket-io-server',
    ...broker,
    deployment.site.credentials.passwords.web,
  )
  await server.untilPrinted('listening')
  return server
}

/** Connects a client to a host's Socket.IO server, and resolves with its socket id. */
export async function connectSocket({ client }: Site, host: Host): Promise<string> {
  const socket = startNodeProgram(client, 'socket-io-client', `http://${host.name}:3000`)
  await socket.until('connects', () => socket.lines('connected').length > 0)
  return socket.lines('connected')[0]!
}

/** Logs in to the admin UI at a host's Socket.IO server, and resolves with the sorted ids of the cluster's sockets. */
export async function socketsInAdminUi({ client }: Site, host: Host): Promise<string[]> {
  const admin = startNodeProgram(client, 'socket-io-client', `http://${host.name}:3000/admin`)
  await admin.until('gets the list of sockets', () => admin.lines('sockets').length > 0)
  await admin.crash()
  return admin.lines('sockets')[0]!.split(' ')
}
