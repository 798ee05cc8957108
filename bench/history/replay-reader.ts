/** Reads a replay and reports its rate. It has its own thread, so that it does not delay the client that measures latency. */
import { parentPort, workerData } from 'node:worker_threads'
import { LineClient } from './line-client.js'

const { port, count } = workerData as { port: number; count: number }
const client = await LineClient.toJwp(port)
const startMs = performance.now()
await Promise.all([
  client.receive(count),
  client.write('{"command":"SUBSCRIBE","filters":["room/#"],"from":{"time":0}}\n'),
])
parentPort!.postMessage(count / ((performance.now() - startMs) / 1_000))
client.socket.destroy()
