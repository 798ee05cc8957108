/** The rate at which one JetStream server replays a stream from files. */
import { join } from 'node:path'
import { PeerProcesses, untilOpen } from '../peers/peer-processes.js'
import { LineClient } from './line-client.js'

const batch = 10_000

/** @returns messages per second */
export async function replayJetStream(messages: number, payload: string): Promise<number> {
  const processes = await PeerProcesses.of('history-jetstream', 1)
  try {
    const port = processes.portOf(0)
    processes.start(0, 'nats-server', [
      '-a',
      '127.0.0.1',
      '-p',
      String(port),
      '-js',
      '-sd',
      join(processes.folder, 'js'),
    ])
    await untilOpen(port)
    const client = await LineClient.open(port)
    const request = (subject: string, body: string, answer: string): Promise<string> =>
      client.ask(`PUB ${subject} reply ${body.length}\r\n${body}`, answer)
    await client.ask('CONNECT {"verbose":false}\r\nSUB reply 1\r\nPING', 'PONG')
    await request('$JS.API.STREAM.CREATE.H', '{"name":"H","subjects":["room.*"],"storage":"file"}', 'created')
    for (let sent = 0; sent < messages; sent += 1_000) {
      const lines = Array.from(
        { length: 999 },
        (_, k) => `PUB room.${k % 100} ${payload.length}\r\n${payload}\r\n`,
      )
      await client.write(lines.join(''))
      await request('room.0', payload, 'seq')
    }
    const consumer = '{"stream_name":"H","config":{"durable_name":"C","ack_policy":"none"}}'
    await request('$JS.API.CONSUMER.DURABLE.CREATE.H.C', consumer, 'created')
    const pull = `PUB $JS.API.CONSUMER.MSG.NEXT.H.C reply ${String(batch).length}\r\n${batch}\r\n`
    const startMs = performance.now()
    let read = 0
    for (; read + batch <= messages; read += batch)
      await Promise.all([client.receive(2 * batch), client.write(pull)])
    client.socket.destroy()
    return read / ((performance.now() - startMs) / 1_000)
  } finally {
    processes.killAll()
    await processes.end()
  }
}
