/** NATS: core servers in a full mesh, and JetStream, whose stream has three replicas on disk. */
import { freePorts } from '@jwp/transport'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pause } from '../../processes.js'
import { loadLibrary, whyNoLibrary } from '../libraries.js'
import { host, PeerProcesses, untilOpen } from '../peer-processes.js'
import { RawConnection } from '../raw-connection.js'
import {
  whyNotOnPath,
  type ClockConnection,
  type ClockSystem,
  type Connection,
  type System,
  type Take,
} from '../system.js'
import { jetstreamWorkerWire, natsWire } from '../wires.js'

const subject = 'act'
const stream = 'ACT'
const consumer = 'WORKERS'
const streamTimeoutMs = 20_000
const heartbeatMs = 1_000

async function startServers(name: string, servers: number, storesStream: boolean): Promise<PeerProcesses> {
  const processes = await PeerProcesses.of(name, servers)
  const routes = await freePorts(servers, host)
  for (const [server, port] of processes.ports.entries()) {
    const lines = [`server_name: s${server}`, `host: ${host}`, `port: ${port}`, 'max_pending: 64MB']
    if (servers > 1) {
      const urls = routes.map((route) => `"nats-route://${host}:${route}"`).join(', ')
      lines.push(`cluster { name: peers, host: ${host}, port: ${routes[server]}, routes: [${urls}] }`)
    }
    if (storesStream) {
      const folder = join(processes.folder, `stream-${server}`)
      lines.push(`jetstream { store_dir: "${folder}", max_mem: 1GB, max_file: 4GB }`)
    }
    const file = join(processes.folder, `server-${server}.conf`)
    writeFileSync(file, `${lines.join('\n')}\n`)
    processes.start(server, 'nats-server', ['-c', file])
    await untilOpen(port)
  }
  return processes
}

export const nats: System = {
  name: 'nats',
  note: 'core NATS, full mesh: no order, nothing kept',
  whyMissing: () => whyNotOnPath('nats-server'),
  start: (servers) => startServers('nats', servers, false),
  connect: (processes, server, _client, role) =>
    RawConnection.open(
      processes.portOf(server),
      natsWire({ publishes: subject, reads: role === 'publisher' ? undefined : subject }),
    ),
  topics: {
    separator: '.',
    wildcard: '*',
    connect: (processes, server, filters) =>
      RawConnection.open(processes.portOf(server), natsWire({ publishes: subject, reads: filters })),
  },
  own: {
    whyMissing: () => whyNoLibrary('nats'),
    async connect(processes, server, client) {
      const connection = await connectLibrary(processes, server, client)
      let take: Take = () => {}
      connection.subscribe(subject, {
        callback: (error, message) => {
          if (error === null) pass(message, take)
        },
      })
      await connection.flush()
      return {
        publish: (payload) => connection.publish(subject, payload),
        onMessage: (handler) => {
          take = handler
        },
        close: () => void connection.close(),
      }
    },
  },
}

/**
 * JetStream, read through ordered consumers. The benchmark's own client publishes without awaiting acknowledgements,
 * with up to `window` messages in flight. The client built on the `nats` library awaits each acknowledgement, to
 * preserve order and at-least-once delivery.
 */
export const jetstream: System = {
  name: 'nats-jetstream',
  note: 'full mesh, a stream with 3 replicas on disk, ordered consumers',
  window: 2_048,
  whyMissing: () => whyNotOnPath('nats-server'),
  async start(servers) {
    const processes = await startServers('nats-jetstream', servers, true)
    await createStream(processes.portOf(0), {
      name: stream,
      subjects: [subject],
      num_replicas: Math.min(3, servers),
      storage: 'file',
    })
    return processes
  },
  async leader(processes) {
    const info = await callApi(processes.portOf(0), `STREAM.INFO.${stream}`, {})
    return Number(/"leader":"s(\d+)"/.exec(info)![1])
  },
  async connect(processes, server, client, role) {
    const reads = role === 'publisher' ? undefined : `d.${client}`
    const connection = await RawConnection.open(
      processes.portOf(server),
      natsWire({ publishes: subject, reads }),
    )
    // Let the subscription propagate to every server before deliveries start.
    await pause(60)
    if (reads !== undefined) {
      const config = JSON.stringify({
        stream_name: stream,
        config: {
          deliver_subject: reads,
          deliver_policy: 'new',
          ack_policy: 'none',
          replay_policy: 'instant',
          mem_storage: true,
          num_replicas: 1,
        },
      })
      const words = `PUB $JS.API.CONSUMER.CREATE.${stream} _INBOX.none.${client} ${config.length}`
      connection.write(Buffer.from(`${words}\r\n${config}\r\n`))
    }
    await pause(10)
    return connection
  },
  queue: {
    create: async (processes, inFlight) =>
      void (await callApi(processes.portOf(0), `CONSUMER.DURABLE.CREATE.${stream}.${consumer}`, {
        stream_name: stream,
        config: {
          durable_name: consumer,
          ack_policy: 'explicit',
          max_ack_pending: inFlight,
          max_waiting: inFlight,
          num_replicas: Math.min(3, processes.ports.length),
        },
      })),
    async produce(processes, server) {
      const connection = await RawConnection.open(processes.portOf(server), natsWire({ publishes: subject }))
      return (payload) => connection.publish(payload)
    },
    async work(processes, server, concurrency, take) {
      const wire = jetstreamWorkerWire(`$JS.API.CONSUMER.MSG.NEXT.${stream}.${consumer}`, `w.${server}`, take)
      const connection = await RawConnection.open(processes.portOf(server), wire)
      // Let the inbox subscription reach all NATS servers first, or the consumer's leader would drop the pull request.
      await pause(300)
      connection.publish(Buffer.from(String(concurrency)))
    },
  },
  own: {
    whyMissing: () => whyNoLibrary('nats'),
    connect: connectToStream,
  },
}

const nothing = Buffer.alloc(0)
const digits = [0x30, 0x39] as const
let clockClients = 0

/** Uses a stream's sequence numbers as unique, increasing timestamps. */
export const jetstreamClock: ClockSystem = {
  name: 'nats-jetstream-seq',
  note: 'a message is published to a stream in memory, without replicas; the acknowledgement has its number',
  whyMissing: () => whyNotOnPath('nats-server'),
  async start() {
    const processes = await startServers('nats-jetstream-seq', 1, true)
    const config = {
      name: 'SEQ',
      subjects: ['seq'],
      num_replicas: 1,
      storage: 'memory',
      max_msgs: 1,
    } as const
    await createStream(processes.portOf(0), config)
    return processes
  },
  async connect(processes, onGrant): Promise<ClockConnection> {
    const inbox = `_INBOX.c${clockClients++}`
    const wire = natsWire({ publishes: 'seq', reads: inbox, replyTo: inbox })
    const connection = await RawConnection.open(processes.portOf(0), wire)
    // An acknowledgement looks like {"stream":"SEQ", "seq":7}.
    connection.onMessage((bytes, offset) => {
      let value = 0
      for (
        let at = bytes.indexOf('"seq":', offset) + 6;
        bytes[at]! >= digits[0] && bytes[at]! <= digits[1];
        at++
      )
        value = value * 10 + bytes[at]! - digits[0]
      onGrant(value)
    })
    return { request: () => connection.publish(nothing), close: () => connection.close() }
  },
}

interface StreamConfig {
  readonly name: string
  readonly subjects: readonly string[]
  readonly num_replicas: number
  readonly storage: 'file' | 'memory'
  readonly max_msgs?: number
}

async function createStream(port: number, config: StreamConfig): Promise<void> {
  await callApi(port, `STREAM.CREATE.${config.name}`, config)
}

/** @throws Error when the servers have no leader in time */
async function callApi(port: number, request: string, config: object): Promise<string> {
  const inbox = '_INBOX.create'
  const wire = natsWire({ publishes: `$JS.API.${request}`, reads: inbox, replyTo: inbox })
  const connection = await RawConnection.open(port, wire)
  let answer = ''
  connection.onMessage((bytes, offset, length) => {
    answer = bytes.toString('utf8', offset, offset + length)
  })
  const end = performance.now() + streamTimeoutMs
  // JetStream refuses requests until it has elected a leader.
  while (!answer.includes('"created"') && !answer.includes('already in use')) {
    if (performance.now() > end) throw new Error(`${request} failed: ${answer || 'no answer'}`)
    connection.publish(Buffer.from(JSON.stringify(config)))
    await pause(300)
  }
  connection.close()
  return answer
}

async function connectToStream(
  processes: PeerProcesses,
  server: number,
  client: string,
): Promise<Connection> {
  const library = await loadNats()
  const connection = await connectLibrary(processes, server, client)
  const js = connection.jetstream({ timeout: 2_000 })
  let take: Take = () => {}
  const options = library.consumerOpts().orderedConsumer()
  options.deliverNew()
  options.idleHeartbeat(heartbeatMs)
  options.callback((_error, message) => {
    if (message !== null) pass(message, take)
  })
  await js.subscribe(subject, options)
  const queue: { readonly payload: Buffer; readonly msgID: string }[] = []
  let next = 0
  let isPublishing = false
  let isClosed = false
  const publishAll = async (): Promise<void> => {
    if (isPublishing) return
    isPublishing = true
    while (queue.length > 0 && !isClosed) {
      const { payload, msgID } = queue[0]!
      try {
        await js.publish(subject, payload, { msgID, timeout: 1_000 })
        queue.shift()
      } catch {
        await pause(100)
      }
    }
    isPublishing = false
  }
  return {
    publish: (payload) => {
      queue.push({ payload, msgID: `${client}-${next++}` })
      void publishAll()
    },
    onMessage: (handler) => {
      take = handler
    },
    close: () => {
      isClosed = true
      void connection.close()
    },
    get unacknowledged() {
      return queue.length
    },
  }
}

/** Types for the parts of the optional `nats` package that are used here. */
interface Library {
  connect(options: object): Promise<LibraryConnection>
  consumerOpts(): {
    orderedConsumer(): ConsumerOptions
  }
}

interface LibraryMessage {
  readonly data: Uint8Array
}

interface ConsumerOptions {
  deliverNew(): void
  idleHeartbeat(ms: number): void
  callback(handler: (error: Error | null, message: LibraryMessage | null) => void): void
}

interface LibraryConnection {
  subscribe(
    subject: string,
    options: { callback(error: Error | null, message: LibraryMessage): void },
  ): unknown
  publish(subject: string, payload: Uint8Array): void
  flush(): Promise<void>
  close(): Promise<void>
  jetstream(options: { timeout: number }): {
    subscribe(subject: string, options: ConsumerOptions): Promise<unknown>
    publish(
      subject: string,
      payload: Uint8Array,
      options: { msgID: string; timeout: number },
    ): Promise<unknown>
  }
}

const loadNats = async (): Promise<Library> => (await loadLibrary<{ default: Library }>('nats')).default

/** Connects the `nats` library with a fixed server order and unlimited reconnects. */
async function connectLibrary(
  processes: PeerProcesses,
  server: number,
  client: string,
): Promise<LibraryConnection> {
  const library = await loadNats()
  const order = [...new Set([processes.portOf(server), ...processes.ports])]
  return library.connect({
    servers: order.map((port) => `${host}:${port}`),
    noRandomize: true,
    ignoreClusterUpdates: true,
    name: client,
    maxReconnectAttempts: -1,
  })
}

function pass({ data }: LibraryMessage, take: Take): void {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.length)
  take(bytes, 0, bytes.length)
}
