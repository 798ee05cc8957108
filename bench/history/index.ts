/** `npm run bench -- history [GB…]`: one server with `--data` that holds this much history, in messages of 1 kB. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { Worker } from 'node:worker_threads'
import { Random } from '@jwp/protocol'
import { whyNotOnPath } from '../peers/system.js'
import { BenchNetwork, jwpFile, pause, statusOf, until, type ServerProcess } from '../processes.js'
import { quantile } from '../spread.js'
import { replayJetStream } from './jetstream-replay.js'
import { LineClient } from './line-client.js'

const rooms = 100
const text = 'x'.repeat(990)
const patienceMs = 1_800_000
/** A replay reads at most this many messages. */
const maxReplayed = 500_000

const report = (name: string, value: number, unit: string): void =>
  void process.stdout.write(`${name.padEnd(44)} ${value.toFixed(value < 100 ? 2 : 0).padStart(10)} ${unit}\n`)

const p99 = (samples: number[]): number =>
  quantile(
    samples.sort((a, b) => a - b),
    0.99,
  )

const publishLine = (id: number, topic: string, more = ''): string =>
  `{"command":"ACTIVITY_MESSAGE","id":${id},"topic":"${topic}",${more}"activity":{"t":"${more ? '' : text}"}}\n`

export async function runHistory(argv: readonly string[]): Promise<void> {
  for (const gigabytes of argv.length === 0 ? [0.5, 5] : argv.map(Number)) {
    process.stdout.write(`\n${gigabytes} GB of history, Node ${process.versions.node}\n`)
    await inNetwork((network) => measure(network, gigabytes * 1_000_000))
  }
  process.stdout.write('\n')
  await inNetwork(measureRetained)
}

async function inNetwork(work: (network: BenchNetwork) => Promise<void>): Promise<void> {
  const network = new BenchNetwork(patienceMs)
  try {
    await network.startClock()
    await work(network)
  } finally {
    await network.end()
  }
}

async function measure(network: BenchNetwork, messages: number): Promise<void> {
  const flags = (name: string): string[] => ['--data', join(network.folder, name), '--name', name]
  let server = await network.startServer(undefined, flags('a'))
  const policy = ['retention', 'set', 'room/#', '--age', '30d', '-rp', String(server.port)]
  await promisify(execFile)(process.execPath, [jwpFile, ...policy], {
    env: { ...process.env, JWP_RUNTIME_DIR: network.folder },
  })
  let peakMb = 0
  const sampling = setInterval(() => (peakMb = Math.max(peakMb, ...network.servers.map(anonymousMbOf))), 100)
  const startMs = Date.now()
  await publish(server.port, messages, (id) => publishLine(id, `room/${id % rooms}`))
  const endMs = Date.now()
  report('ingest', messages / ((endMs - startMs) / 1_000), 'messages/s')

  network.kill(server)
  await until(async () => (await statusOf(server.port)) === undefined, 'the server has ended')
  const killedMs = performance.now()
  server = await network.startServer(undefined, flags('a'))
  const reader = await LineClient.toJwp(server.port, ['history'])
  const page = (filter: string, before: number): Promise<string> =>
    reader.ask(
      JSON.stringify({ command: 'HISTORY', id: 1, filters: [filter], before, limit: 50 }),
      'HISTORY_END',
    )
  await page('room/0', endMs)
  report('restart after kill -9, until the first page', (performance.now() - killedMs) / 1_000, 's')

  const random = new Random(1)
  const latencies: number[] = []
  for (let k = 0; k < 3_000; k++) {
    const askedMs = performance.now()
    await page(`room/${random.below(rooms)}`, Math.round(random.between(startMs + 1_000, endMs)))
    if (k >= 1_000) latencies.push(performance.now() - askedMs)
  }
  report('page of 50 at a random time, p99', p99(latencies), 'ms')

  await liveP99(server.port, pause(5_000))
  const undisturbed = await liveP99(server.port, pause(10_000))
  report('live p99, undisturbed', undisturbed, 'ms')
  const replayed = Math.min(messages, maxReplayed)
  const whileReplaying = await liveP99(server.port, replay(server.port, replayed))
  report('live p99 during a replay / undisturbed', whileReplaying / undisturbed, 'x')
  // Without other traffic, as for JetStream.
  const rate = await replay(server.port, replayed)
  report('replay', rate, 'messages/s')

  const copy = await network.startServer(1, flags('b'))
  const copyMs = performance.now()
  const copier = await LineClient.toJwp(copy.port, ['history'])
  const oldest = JSON.stringify({ command: 'HISTORY', id: 1, filters: ['room/0'], after: 0, limit: 1 })
  const copying = until(
    async () => !(await copier.ask(oldest, 'HISTORY_END')).includes('"gap"'),
    'the copy',
    patienceMs,
  )
  const whileCopying = await liveP99(server.port, copying)
  report('copy to a new server', (performance.now() - copyMs) / 1_000, 's')
  await pause(3_000)
  report(
    'live p99 during the copy / undisturbed',
    whileCopying / (await liveP99(server.port, pause(10_000))),
    'x',
  )
  clearInterval(sampling)
  report('anonymous memory per server, at the end', Math.max(...network.servers.map(anonymousMbOf)), 'MB')
  report('anonymous memory per server, peak', peakMb, 'MB')
  if (whyNotOnPath('nats-server') === undefined)
    report('replay / JetStream with file storage', rate / (await replayJetStream(replayed, text)), 'x')
}

async function publish(port: number, count: number, lineOf: (id: number) => string): Promise<void> {
  const client = await LineClient.toJwp(port, ['ack'])
  for (let id = 1; id < count;) {
    let lines = ''
    for (const end = Math.min(count, id + 200); id < end; id++) lines += lineOf(id)
    await client.write(lines)
  }
  await client.ask(lineOf(count).trim(), `"id":${count},`)
  client.socket.destroy()
}

/** @returns messages per second */
async function replay(port: number, count: number): Promise<number> {
  const reader = new Worker(new URL('replay-reader.js', import.meta.url), { workerData: { port, count } })
  const [rate] = (await once(reader, 'message')) as [number]
  return rate
}

/** From publishing to delivery, one message at a time, until `meanwhile` ends. */
async function liveP99(port: number, meanwhile: Promise<unknown>): Promise<number> {
  const client = await LineClient.toJwp(port)
  await client.ask('{"command":"SUBSCRIBE","filters":["live"]}', 'SUBSCRIBED')
  const state = { isOver: false }
  void meanwhile.finally(() => (state.isOver = true))
  const latencies: number[] = []
  while (!state.isOver) {
    const sentMs = performance.now()
    await client.ask('{"command":"ACTIVITY_MESSAGE","topic":"live","activity":{}}', 'live')
    latencies.push(performance.now() - sentMs)
    await pause(2)
  }
  client.socket.destroy()
  return p99(latencies)
}

async function measureRetained(network: BenchNetwork): Promise<void> {
  const { port } = await network.startServer(undefined)
  const client = await LineClient.toJwp(port)
  for (const count of [9_000, 90_000]) {
    await publish(port, count, (id) => publishLine(id, `dev/${id}/state`, '"retain":true,'))
    const latencies: number[] = []
    for (let k = 1; k <= 4_000; k++) {
      const askedMs = performance.now()
      await client.ask(`{"command":"SUBSCRIBE","filters":["dev/${k}/#"]}`, 'REPLAYED')
      latencies.push(performance.now() - askedMs)
      await client.ask(`{"command":"UNSUBSCRIBE","filters":["dev/${k}/#"]}`, 'UNSUBSCRIBED')
    }
    const warm = latencies.slice(2_000).sort((a, b) => a - b)
    report(`one match among ${count} retained, median`, quantile(warm, 0.5), 'ms')
  }
}

function anonymousMbOf({ child }: ServerProcess): number {
  try {
    return (
      Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'))?.[1] ?? 0) / 1_000
    )
  } catch {
    return 0
  }
}
