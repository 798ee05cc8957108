/**
 * MQTT sessions survive their server. Where total order is guaranteed, a subscriber gets every acknowledged message
 * that was published after its SUBACK, in its sender's order, and only once at QoS 2. A repeat or a loss on the way in
 * shows at the subscribers too, so this covers both directions. QoS 1 loses nothing across a partition either, as long
 * as no server dies and both sides know the session.
 */
import type { MqttClient } from '../processes/mqtt/mqtt-client.js'
import type { Published } from '../processes/mqtt/outbound.js'
import { Checker } from './checker.js'

/** The QoS at which this client gets a topic; 0 also if it does not. Simulated filters end in `#`. */
export const grantedQos = ({ plan }: MqttClient, topic: string): number =>
  Math.max(
    0,
    ...plan.subscriptions.map(({ filter, qos }) => (topic.startsWith(filter.slice(0, -1)) ? qos : 0)),
  )

export function countsOf(messages: readonly { readonly text: string }[]): Map<string, number> {
  const counts = new Map<string, number>()
  for (const { text } of messages) counts.set(text, (counts.get(text) ?? 0) + 1)
  return counts
}

function byText(messages: readonly Published[]): Map<string, Published[]> {
  const groups = new Map<string, Published[]>()
  for (const message of messages)
    (groups.get(message.text) ?? groups.set(message.text, []).get(message.text)!).push(message)
  return groups
}

export class MqttDelivery extends Checker {
  /** Messages that a subscriber had to get, by QoS. */
  readonly judged = { atLeastOnce: 0, exactlyOnce: 0 }

  judge(): void {
    const { mqttClients, servers } = this.world
    const { precondition } = this.run
    const isOrdered = precondition.promise() === 'holds'
    const isIntact = !precondition.isFoundedApart && servers.every(({ isAlive }) => isAlive)
    for (const client of mqttClients) {
      if (isOrdered) this.#judgeSession(client)
      const counts = countsOf(client.inbound.delivered)
      for (const { outbound } of mqttClients) {
        if (isOrdered) this.#judgeOrder(client, outbound.all)
        const judged = outbound.all.filter(
          ({ qos }) => isOrdered || (isIntact && qos === 1 && client.lostSessions === 0),
        )
        for (const [text, equal] of byText(judged)) this.#judgeCount(client, equal, counts.get(text) ?? 0)
      }
    }
  }

  #judgeSession({ plan: { name }, lostSessions, complaints, inbound, isAlive }: MqttClient): void {
    if (lostSessions > 0) this.accuse('an MQTT session is resumed', `${name} got Session Present = 0`)
    for (const complaint of complaints)
      this.accuse('MQTT packet ids are unambiguous', `${name}: ${complaint}`)
    for (const [id, { text }] of isAlive ? inbound.open : [])
      this.accuse('MQTT packet ids are released', `${name} still holds ${id} for ${text}`)
  }

  /** @param equal all messages with one payload */
  #judgeCount(client: MqttClient, equal: readonly Published[], count: number): void {
    const { text, topic, qos: sent } = equal[0]!
    const qos = Math.min(sent, grantedQos(client, topic))
    const got = `${client.plan.name} got "${text}" ${count} times`
    if (qos === 2 && count > equal.length) this.accuse('QoS 2 repeats nothing', `${got}, not ${equal.length}`)
    if (qos === 0 || !client.isAlive) return
    const sinceMs = client.subscribedAtMs ?? Infinity
    const owed = equal.filter(({ isAcknowledged, atMs }) => isAcknowledged && atMs > sinceMs).length
    this.judged[qos === 2 ? 'exactlyOnce' : 'atLeastOnce'] += owed
    if (count < owed) this.accuse(`QoS ${qos} loses nothing`, `${got}, not ${owed}`)
  }

  /** Of first arrivals, across both QoS levels. */
  #judgeOrder(client: MqttClient, published: readonly Published[]): void {
    const places = new Map(published.map(({ text }, k) => [text, k]))
    let last = -1
    for (const { text, qos } of client.inbound.arrived) {
      const place = places.get(text)
      // A subscriber may miss the first copy of a message that is older than its subscription, or sent at QoS 0.
      if (place === undefined || qos === 0 || published[place]!.atMs <= (client.subscribedAtMs ?? Infinity))
        continue
      places.delete(text)
      if (place < last)
        this.accuse(
          'MQTT keeps sender order',
          `${client.plan.name} got ${text} after ${published[last]!.text}`,
        )
      last = place
    }
  }
}
