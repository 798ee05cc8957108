/** An MQTT client reconnects or dies, or the server that it is connected to crashes. */
import type { Random } from '@jwp/protocol'
import type { MqttClientPlan } from '../plan/mqtt-plan.js'
import type { Parting } from '../processes/mqtt/mqtt-client.js'
import { isAnyLeft, type FaultScene } from './fault-scene.js'

export interface MqttFault {
  readonly kind: 'mqtt'
  readonly atMs: number
  readonly client: string
  /** How the client ends its connection. If absent, it stays connected. */
  readonly parts?: Parting
  /** The time until the client reconnects. If absent, it never does. */
  readonly awayMs?: number
  /** Whether the client's server crashes at the same moment. Default false. */
  readonly crashesServer?: boolean
}

export function drawMqttFaults(
  random: Random,
  clients: readonly MqttClientPlan[],
  harmMs: number,
  mayCrash: boolean,
): MqttFault[] {
  const faults: MqttFault[] = []
  const draw = ({ name }: MqttClientPlan): MqttFault => ({
    kind: 'mqtt',
    atMs: Math.floor(random.between(1_500, harmMs)),
    client: name,
  })
  const drawParting = (): Parting => random.pick(['disconnect', 'close', 'close', 'abandon'] as const)
  for (let k = random.below(8); k > 0; k--)
    faults.push({
      ...draw(random.pick(clients)),
      parts: drawParting(),
      awayMs: random.pick([0, 0, 50, 1_500]),
    })
  for (let k = mayCrash ? random.below(3) : 0; k > 0; k--)
    faults.push({ ...draw(random.pick(clients)), crashesServer: true })
  // The first client survives, to receive the wills.
  for (const client of clients.slice(1))
    if (random.chance(0.25))
      faults.push({ ...draw(client), parts: drawParting(), crashesServer: mayCrash && random.chance(0.4) })
  return faults
}

export function strikeMqtt(
  scene: FaultScene,
  { client: name, parts, awayMs, crashesServer }: MqttFault,
): void {
  const client = scene.mqttClients.find(({ plan }) => plan.name === name)
  if (client === undefined) return
  const { server } = client
  if (crashesServer === true && server?.isAlive === true && isAnyLeft(scene, server)) server.crash()
  if (parts === undefined) return
  if (awayMs === undefined) client.kill(parts)
  else client.reconnect(parts, awayMs)
}

export function describeMqtt({ client, parts, awayMs, crashesServer }: MqttFault): string {
  const away = awayMs === undefined ? 'for good' : `for ${awayMs}ms`
  return [
    ...(crashesServer === true ? [`crash the server of ${client}`] : []),
    ...(parts === undefined ? [] : [`${client} leaves ${away} (${parts})`]),
  ].join('; ')
}
