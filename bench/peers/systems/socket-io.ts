/** Socket.IO processes, joined by an adapter and its broker. Clients talk only to Socket.IO. */
import { freePorts } from '@jwp/transport'
import { fileURLToPath } from 'node:url'
import { WebSocket } from 'ws'
import { whyNoLibrary } from '../libraries.js'
import { host, PeerProcesses, untilOpen } from '../peer-processes.js'
import type { Connection, System, Take } from '../system.js'
import { inMemory } from './jwp.js'
import { redis, redisFlags } from './redis.js'

const serverFile = fileURLToPath(new URL('../servers/socket-io.js', import.meta.url))

/** The servers are the Socket.IO processes. The brokers count towards CPU time, and end with them. */
class SocketIoProcesses extends PeerProcesses {
  constructor(
    name: string,
    ports: readonly number[],
    readonly brokers: PeerProcesses,
  ) {
    super(name, ports)
  }

  override cpuSeconds(): number[] {
    return [...super.cpuSeconds(), ...this.brokers.cpuSeconds()]
  }

  override async end(): Promise<void> {
    await super.end()
    await this.brokers.end()
  }
}

interface Setup extends Pick<System, 'name' | 'note'> {
  /** The adapter's package. */
  readonly adapter: string
  readonly broker: System
  readonly killBroker: (brokers: PeerProcesses, server: number) => void
}

function makeSystem({ name, note, adapter, broker, killBroker }: Setup): System {
  const libraries = ['socket.io', adapter, ...(broker === redis ? ['redis'] : [])]
  return {
    name,
    note,
    whyMissing: () => broker.whyMissing() ?? libraries.map(whyNoLibrary).find((why) => why !== undefined),
    async start(servers, shape, cpuProfiles) {
      const brokers = await broker.start(servers, shape, cpuProfiles)
      const processes = new SocketIoProcesses(name, await freePorts(servers, host), brokers)
      for (const [server, port] of processes.ports.entries()) {
        const nearestFirst = brokers.ports.map((_, k) => `${host}:${brokers.portOf(server + k)}`)
        processes.start(server, process.execPath, [serverFile, String(port), adapter, ...nearestFirst])
      }
      await Promise.all(processes.ports.map((port) => untilOpen(port)))
      return processes
    },
    connect,
    // No Socket.IO process dies, so no client has to reconnect.
    own: { whyMissing: () => undefined, connect },
    killBroker: (processes, server) => killBroker((processes as SocketIoProcesses).brokers, server),
  }
}

/** A minimal Socket.IO client. With a thousand official clients, the load generator would be the bottleneck. */
function connect(processes: PeerProcesses, server: number): Promise<Connection> {
  const url = `ws://${host}:${processes.portOf(server)}/socket.io/?EIO=4&transport=websocket`
  const socket = new WebSocket(url, { perMessageDeflate: false, skipUTF8Validation: true })
  let take: Take = () => {}
  const connection: Connection = {
    publish: (payload) => socket.send(`42["message",${payload.toString('latin1')}]`),
    onMessage: (handler) => {
      take = handler
    },
    close: () => socket.terminate(),
  }
  return new Promise((resolve, reject) => {
    socket.on('error', reject)
    socket.on('message', (bytes: Buffer) => {
      // Engine.IO's packet type, then Socket.IO's: 42 event, 40 connected, 0 open, 2 ping.
      const type = bytes.toString('latin1', 0, 2)
      if (type === '42') take(bytes, 0, bytes.length)
      else if (type === '40') resolve(connection)
      else if (type === '0{') socket.send('40')
      else if (type === '2') socket.send('3')
    })
  })
}

/** Kills Redis and restarts it as soon as its port is free, as a supervisor would. */
function restartRedis(brokers: PeerProcesses): void {
  brokers.kill(0)
  void brokers.all[0]!.running.ended.then(() =>
    brokers.start(0, 'redis-server', redisFlags(brokers.portOf(0), brokers.folder)),
  )
}

export const socketIoSystems: readonly System[] = [
  makeSystem({
    name: 'sio-jwp',
    note: 'Socket.IO with the JWP adapter; a JWP server in memory for each process',
    adapter: '@jwp/socket.io-adapter',
    broker: inMemory,
    killBroker: (brokers, server) => brokers.kill(server),
  }),
  makeSystem({
    name: 'sio-redis',
    note: 'Socket.IO with the Redis adapter; one Redis, nothing stored',
    adapter: '@socket.io/redis-adapter',
    broker: redis,
    killBroker: restartRedis,
  }),
  makeSystem({
    name: 'sio-redis-streams',
    note: 'Socket.IO with the Redis Streams adapter; one Redis, nothing stored',
    adapter: '@socket.io/redis-streams-adapter',
    broker: redis,
    killBroker: restartRedis,
  }),
]
