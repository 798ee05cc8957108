/** The rates at which JWP and a JetStream server with file storage replay the same messages. */
import { once } from 'node:events'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { PeerProcesses, untilOpen } from '../peers/peer-processes.js'
import { LineClient } from './line-client.js'

/** One replay per filter, in turn, each of the oldest `count` messages. */
export interface Replays {
  readonly filters: readonly string[]
  readonly count: number
}

export interface Stream {
  readonly messages: number
  /** Messages go to `room/0`, `room/1`… in rotation. */
  readonly rooms: number
  readonly payload: string
}

const maxPull = 10_000

/** @returns messages per second */
export async function replayJwp(port: number, replays: Replays): Promise<number> {
  const reader = new Worker(new URL('replay-reader.js', import.meta.url), {
    workerData: { port, ...replays },
  })
  const [rate] = (await once(reader, 'message')) as [number]
  return rate
}

/** @param work gets a function that measures messages per second */
export async function withJetStream(
  stream: Stream,
  work: (replay: (replays: Replays) => Promise<number>) => Promise<void>,
): Promise<void> {
  const processes = await PeerProcesses.of('history-jetstream', 1)
  try {
    const port = processes.portOf(0)
    const storage = ['-js', '-sd', join(processes.folder, 'js')]
    processes.start(0, 'nats-server', ['-a', '127.0.0.1', '-p', String(port), ...storage])
    await untilOpen(port)
    const client = await LineClient.open(port)
    await client.ask('CONNECT {"verbose":false}\r\nSUB reply 1\r\nPING', 'PONG')
    await fill(client, stream)
    await work((replays) => pull(client, replays))
    client.socket.destroy()
  } finally {
    processes.killAll()
    await processes.end()
  }
}

const request = (client: LineClient, subject: string, body: string, answer: string): Promise<string> =>
  client.ask(`PUB ${subject} reply ${body.length}\r\n${body}`, answer)

async function fill(client: LineClient, { messages, rooms, payload }: Stream): Promise<void> {
  const stream = '{"name":"H","subjects":["room.*"],"storage":"file"}'
  await request(client, '$JS.API.STREAM.CREATE.H', stream, 'created')
  const lineOf = (k: number): string => `PUB room.${k % rooms} ${payload.length}\r\n${payload}\r\n`
  for (let sent = 0; sent < messages; sent += 1_000) {
    await client.write(Array.from({ length: 999 }, (_, k) => lineOf(k)).join(''))
    await request(client, `room.${999 % rooms}`, payload, 'seq')
  }
}

let consumers = 0

async function pull(client: LineClient, { filters, count }: Replays): Promise<number> {
  let ms = 0
  for (const filter of filters) {
    const name = `C${++consumers}`
    const only = filter === 'room/#' ? {} : { filter_subject: filter.replace('/', '.') }
    const consumer = { stream_name: 'H', config: { durable_name: name, ack_policy: 'none', ...only } }
    await request(client, `$JS.API.CONSUMER.DURABLE.CREATE.H.${name}`, JSON.stringify(consumer), 'created')
    const startMs = performance.now()
    for (let left = count; left > 0; left -= maxPull) {
      const batch = String(Math.min(left, maxPull))
      const next = `PUB $JS.API.CONSUMER.MSG.NEXT.H.${name} reply ${batch.length}\r\n${batch}\r\n`
      await Promise.all([client.receive(2 * Number(batch)), client.write(next)])
    }
    ms += performance.now() - startMs
  }
  return (filters.length * count) / (ms / 1_000)
}
