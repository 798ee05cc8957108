/** The flaws of the broken builds that the rehearsal's audit must fail. Each changes a server's process as it starts. */
import { pathToFileURL } from 'node:url'
import type { mqtt, ServerEffectOf, ServerInput } from '@jwp/server/core'
import { inCheckout } from '../reference/paths.js'

interface MqttClients {
  handle: (input: ServerInput) => void
  opened: (this: MqttClients, connection: unknown) => void
  send: (this: MqttClients, effect: ServerEffectOf<'mqtt-send'>) => void
}

type Send = (packet: mqtt.ServerPacket) => void

async function prototypeOf<Shape>(file: string, name: string): Promise<Shape> {
  const url = pathToFileURL(inCheckout(`packages/server/dist/${file}`)).href
  return ((await import(url)) as Record<string, { prototype: Shape }>)[name]!.prototype
}

const clientIds = new Map<unknown, string>()
const inputFlaws: [RegExp, (packet: mqtt.ClientPacket, clientId: string) => mqtt.ClientPacket[]][] = []
const outputFlaws: [RegExp, (packet: mqtt.OutgoingPublish, send: Send) => unknown][] = []

/** Passes the packets of the MQTT clients that a flaw names through that flaw. */
async function interceptMqtt(): Promise<void> {
  const clients = await prototypeOf<MqttClients>('shell/protocols/mqtt/mqtt-clients.js', 'MqttClients')
  const { opened, send } = clients
  clients.opened = function (connection) {
    const { handle } = this
    this.handle = (input) => {
      if (input.type !== 'mqtt-packets') return handle(input)
      if (input.packets[0]?.type === 'connect') clientIds.set(input.client, input.packets[0].clientId)
      const id = clientIds.get(input.client) ?? ''
      let { packets } = input
      for (const [ids, change] of inputFlaws)
        if (ids.test(id)) packets = packets.flatMap((each) => change(each, id))
      handle({ ...input, packets })
    }
    ;(this.opened = opened).call(this, connection)
  }
  clients.send = function (effect) {
    const flaw = outputFlaws.find(([ids]) => ids.test(clientIds.get(effect.client) ?? ''))?.[1]
    if (flaw === undefined) return send.call(this, effect)
    const sendOne: Send = (packet) => send.call(this, { ...effect, packets: [packet] })
    for (const packet of effect.packets)
      if (packet.type === 'publish') flaw(packet, sendOne)
      else sendOne(packet)
  }
}

const isReturn = (packet: mqtt.ClientPacket): packet is mqtt.Connect =>
  packet.type === 'connect' && Buffer.from(packet.will!.payload).toString() !== 'offline 1'

/** Holds a message back until the next one has been sent. */
function swapping(): (packet: mqtt.OutgoingPublish, send: Send) => void {
  let held: mqtt.OutgoingPublish | undefined
  return (packet, send) => {
    if (held !== undefined) [packet, held].forEach(send)
    held = held === undefined ? packet : undefined
  }
}

/** Each gets the server's arguments, and may add to them. */
export const flaws = {
  'publishes at QoS 1 twice on a live connection': () =>
    inputFlaws.push([/^d0001$/, (packet) => (packet.type === 'publish' ? [packet, packet] : [packet])]),
  'publishes at QoS 2 twice': () =>
    inputFlaws.push([
      /^d0004$/,
      (packet) => (packet.type === 'publish' ? [packet, { ...packet, qos: 0, id: 0 }] : [packet]),
    ]),
  'runs jobs twice on a live connection': () =>
    outputFlaws.push([
      /^shared/,
      (packet, send) => (packet.topic.includes('d0002') ? [packet, packet] : [packet]).forEach(send),
    ]),
  'ignores DISCONNECT': () =>
    inputFlaws.push([/^script/, (packet) => (packet.type === 'disconnect' ? [] : [packet])]),
  'holds commands for 11 s': () =>
    outputFlaws.push([/^d000[0-5]$/, (packet, send) => setTimeout(send, 11_000, packet)]),
  'refuses returning devices for 31 s': () => {
    const sinceMs = new Map<string, number>()
    inputFlaws.push([
      /^d00[12]\d$/,
      (packet, id) => {
        if (!isReturn(packet)) return [packet]
        sinceMs.set(id, sinceMs.get(id) ?? Date.now())
        return [Date.now() < sinceMs.get(id)! + 31_000 ? { type: 'pingreq' } : packet]
      },
    ])
  },
  'ends sessions after a short absence': () =>
    inputFlaws.push([/^d0003$/, (packet) => [isReturn(packet) ? { ...packet, cleanStart: true } : packet]]),
  'keeps updates from the dashboard': () =>
    outputFlaws.push([
      /^dashboard$/,
      (packet, send) => (packet.topic.includes('d0004') && !packet.retain) || send(packet),
    ]),
  'gives one reader another order': () => outputFlaws.push([/^listener$/, swapping()]),
  "swaps a publisher's messages": () => {
    const swap = swapping()
    outputFlaws.push([
      /^node-red$/,
      (packet, send) => (packet.topic.includes('d0000') ? swap(packet, send) : send(packet)),
    ])
  },
  'ignores bans': async () => {
    const directory = await prototypeOf<{ banOf: unknown }>('core/broker/accounts/directory.js', 'Directory')
    directory.banOf = () => undefined
  },
  'ignores purges': async () => {
    const purges = await prototypeOf<{ upTo: unknown }>('core/broker/retention/purges.js', 'Purges')
    purges.upTo = () => 0
  },
  'holds wills for only 3 s of a partition': (argv) => argv.push('--mqtt-will-grace', '1s'),
  'lets its log overflow early': (argv) => argv.push('--retention-bytes', '64KiB'),
} satisfies Record<string, (argv: string[]) => unknown>

export type Flaw = keyof typeof flaws

/** Runs `jwp`, with these flaws if the command starts a server. */
export async function startBroken(chosen: readonly Flaw[], argv: string[]): Promise<void> {
  if (argv[0] === 'server') {
    await interceptMqtt()
    for (const flaw of chosen) await flaws[flaw](argv)
  }
  const url = pathToFileURL(inCheckout('packages/cli/dist/start.js')).href
  await ((await import(url)) as { start: (argv: string[]) => Promise<void> }).start(argv)
}
