/** Reads replays and reports their rate. It has its own thread, so that it does not delay the client that measures latency. */
import { parentPort, workerData } from 'node:worker_threads'
import { LineClient } from './line-client.js'
import type { Replays } from './replays.js'

const { port, filters, count } = workerData as Replays & { port: number }
let ms = 0
for (const filter of filters) {
  const client = await LineClient.toJwp(port)
  const startMs = performance.now()
  await Promise.all([
    client.receive(count),
    client.write(`{"command":"SUBSCRIBE","filters":["${filter}"],"from":{"time":0}}\n`),
  ])
  ms += performance.now() - startMs
  client.socket.destroy()
}
parentPort!.postMessage((filters.length * count) / (ms / 1_000))
