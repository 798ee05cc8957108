/** Redis: pub/sub through one server, and INCR as a clock. Nothing is stored. */
import { PeerProcesses, host, untilOpen } from '../peer-processes.js'
import { RawConnection } from '../raw-connection.js'
import { whyNotOnPath, type ClockSystem, type System } from '../system.js'
import { numberWire, redisPublisherWire, redisReaderWire } from '../wires.js'

const channel = 'act'

export const redisFlags = (port: number, folder: string): string[] => [
  ...['--port', String(port), '--bind', host, '--dir', folder, '--save', '', '--appendonly', 'no'],
  ...['--protected-mode', 'no', '--client-output-buffer-limit', 'pubsub 0 0 0', '--tcp-backlog', '511'],
]

async function start(): Promise<PeerProcesses> {
  const processes = await PeerProcesses.of('redis', 1)
  const port = processes.portOf(0)
  processes.start(0, 'redis-server', redisFlags(port, processes.folder))
  await untilOpen(port)
  return processes
}

export const redis: System = {
  name: 'redis',
  note: 'one server, nothing stored',
  whyMissing: () => whyNotOnPath('redis-server'),
  start,
  async connect(processes, _server, _client, role) {
    const port = processes.portOf(0)
    const reader = role === 'publisher' ? undefined : await RawConnection.open(port, redisReaderWire(channel))
    const publisher =
      role === 'reader' ? undefined : await RawConnection.open(port, redisPublisherWire(channel))
    return {
      publish: (payload) => publisher?.publish(payload),
      onMessage: (take) => reader?.onMessage(take),
      close: () => {
        reader?.close()
        publisher?.close()
      },
    }
  },
}

const increment = Buffer.from('*2\r\n$4\r\nINCR\r\n$1\r\nk\r\n')

export const redisClock: ClockSystem = {
  name: 'redis-incr',
  note: 'INCR, nothing stored',
  whyMissing: () => whyNotOnPath('redis-server'),
  start,
  async connect(processes, onGrant) {
    // Redis answers with `:number\r\n`.
    const connection = await RawConnection.open(processes.portOf(0), numberWire(1, 2, onGrant))
    return { request: () => connection.write(increment), close: () => connection.close() }
  },
}
