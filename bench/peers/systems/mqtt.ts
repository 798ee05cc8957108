/** MQTT brokers: JWP, and one Mosquitto or Aedes without persistence. Each at QoS 0, and as `NAME-qos1` at QoS 1. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { whyNoLibrary } from '../libraries.js'
import { mqttWire } from '../mqtt-wire.js'
import { host, PeerProcesses, untilOpen } from '../peer-processes.js'
import { RawConnection } from '../raw-connection.js'
import { whyNotOnPath, type System } from '../system.js'
import { jwpSystems } from './jwp.js'

type Broker = Pick<System, 'name' | 'note' | 'start' | 'whyMissing'>

export async function startOne(
  name: string,
  commandFor: (port: number, folder: string) => [string, ...string[]],
): Promise<PeerProcesses> {
  const processes = await PeerProcesses.of(name, 1)
  const [command, ...argv] = commandFor(processes.portOf(0), processes.folder)
  processes.start(0, command, argv)
  await untilOpen(processes.portOf(0))
  return processes
}

export function mosquittoCommand(port: number, folder: string, more: string[] = []): [string, ...string[]] {
  const file = join(folder, 'mosquitto.conf')
  const lines = [
    `listener ${port} ${host}`,
    'allow_anonymous true',
    'log_type error',
    'set_tcp_nodelay true',
    // Mosquitto's defaults would drop messages, and keep fewer in flight than JWP does.
    'max_queued_messages 0',
    'max_inflight_messages 1024',
    ...more,
  ]
  writeFileSync(file, `${lines.join('\n')}\n`)
  return ['mosquitto', '-c', file]
}

const aedesFile = fileURLToPath(new URL('../servers/aedes.js', import.meta.url))

const brokers: readonly Broker[] = [
  { ...jwpSystems[0]!, name: 'jwp-mqtt', note: 'in memory, replicated before PUBACK' },
  {
    name: 'mosquitto',
    note: 'one server, nothing stored',
    whyMissing: () => whyNotOnPath('mosquitto'),
    start: () => startOne('mosquitto', mosquittoCommand),
  },
  {
    name: 'aedes',
    note: 'one server on the same Node, nothing stored',
    whyMissing: () => whyNoLibrary('aedes'),
    start: () => startOne('aedes', (port) => [process.execPath, aedesFile, String(port)]),
  },
]

export const mqttSystems: readonly System[] = brokers.flatMap(({ name, note, start, whyMissing }) =>
  ([0, 1] as const).map((qos): System => ({
    name: qos === 0 ? name : `${name}-qos1`,
    note: `MQTT at QoS ${qos}; ${note}`,
    whyMissing,
    start,
    connect: (processes, server, client, role) =>
      RawConnection.open(processes.portOf(server), mqttWire(client, role, qos)),
  })),
)
