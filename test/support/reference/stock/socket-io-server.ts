/**
 * A Socket.IO server with the admin UI, on port 3000. Arguments: `jwp` or `redis`, the broker's address, and the
 * password of the user `web`.
 */
import { connect } from '@jwp/client'
import { createAdapter } from '@jwp/socket.io-adapter'
import { Server, type ServerOptions } from 'socket.io'
import { requireStock } from './install.js'

type Adapter = ServerOptions['adapter']
const [broker, address = '', password = ''] = process.argv.slice(2)

async function jwpAdapter(): Promise<Adapter> {
  return createAdapter(await connect({ servers: [address], tls: {}, username: 'web', secret: password }))
}

async function redisAdapter(): Promise<Adapter> {
  const redis = requireStock('redis') as { createClient(options: object): { connect(): Promise<unknown> } }
  const adapter = requireStock('@socket.io/redis-adapter') as {
    createAdapter(...clients: unknown[]): Adapter
  }
  const open = () => redis.createClient({ url: `rediss://web:${password}@${address}` }).connect()
  return adapter.createAdapter(await open(), await open())
}

const adminUi = requireStock('@socket.io/admin-ui') as { instrument(io: Server, options: object): void }
const io = new Server(3000, { adapter: await (broker === 'jwp' ? jwpAdapter() : redisAdapter()) })
adminUi.instrument(io, { auth: false })
io.httpServer.once('listening', () => console.log('listening'))
