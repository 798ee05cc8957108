/** `node socket-io.js PORT ADAPTER BROKER…`: a Socket.IO server that broadcasts what any client emits. */
import { connect } from '@jwp/client'
import { createServer, type Server as HttpServer } from 'node:http'
import { loadLibrary } from '../libraries.js'

interface Socket {
  on(event: 'message', listener: (message: unknown) => void): void
}

interface SocketIo {
  readonly Server: new (
    http: HttpServer,
    options: { readonly adapter: unknown },
  ) => {
    on(event: 'connection', listener: (socket: Socket) => void): void
    emit(event: 'message', message: unknown): void
  }
}

interface RedisClient {
  on(event: 'error', listener: () => void): RedisClient
  connect(): Promise<unknown>
}

interface AdapterLibrary {
  readonly createAdapter: (...clients: unknown[]) => unknown
}

const [port, library = '', ...brokers] = process.argv.slice(2)

async function connectRedis(): Promise<RedisClient> {
  const redis = await loadLibrary<{ createClient(options: { url: string }): RedisClient }>('redis')
  // Without a listener, a lost connection ends the process. With one, the client reconnects.
  const client = redis.createClient({ url: `redis://${brokers[0]}` }).on('error', () => undefined)
  await client.connect()
  return client
}

async function connectClients(): Promise<unknown[]> {
  if (library === '@jwp/socket.io-adapter') return [await connect({ servers: brokers })]
  if (library === '@socket.io/redis-streams-adapter') return [await connectRedis()]
  // The adapter leaves a failed PUBLISH unhandled. That should count as a lost message, not end the process.
  process.on('unhandledRejection', (error) => console.error(error))
  return [await connectRedis(), await connectRedis()]
}

const { Server } = await loadLibrary<SocketIo>('socket.io')
const { createAdapter } = await loadLibrary<AdapterLibrary>(library)
const http = createServer()
const io = new Server(http, { adapter: createAdapter(...(await connectClients())) })
io.on('connection', (socket) => socket.on('message', (message) => io.emit('message', message)))
http.listen(Number(port), '127.0.0.1')
