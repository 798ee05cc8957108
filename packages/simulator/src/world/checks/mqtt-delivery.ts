/**
 * MQTT sessions survive their server. Where total order is guaranteed, a subscriber gets every acknowledged message
 * that was published after its SUBACK, in its sender's order, and only once at QoS 2. A repeat or a loss on the way in
 * shows at the subscribers too, so this covers both directions. QoS 1 loses nothing across a partition either, as long
 * as no server dies and both sides know the session.
 *
 * Only its own messages above QoS 0 can overflow a session's quota. Then it gets Session Present = 0, and every server
 * reports the loss to the operator.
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

/** An upper bound for what one simulated message takes in the history. */
const maxStoredBytes = 700

export class MqttDelivery extends Checker {
  /** Messages that a subscriber had to get, by QoS, and sessions that overflowed. */
  readonly judged = { atLeastOnce: 0, exactlyOnce: 0, overflows: 0 }

  judge(): void {
    const { mqttClients, servers } = this.world
    const { precondition } = this.run
    const isOrdered = precondition.promise() === 'holds'
    const isIntact = !precondition.isFoundedApart && servers.every(({ isAlive }) => isAlive)
    for (const client of mqttClients) {
      if (client.lostSessions > 0 && this.#mayOverflow) {
        this.#judgeOverflow(client)
        continue
      }
      if (isOrdered) this.#judgeSession(client)
      const counts = countsOf(client.inbound.delivered)
      for (const { outbound, lostSessions } of mqttClients) {
        if (isOrdered) this.#judgeOrder(client, outbound.all)
        const judged = outbound.all.filter(
          ({ qos }) => isOrdered || (isIntact && qos === 1 && client.lostSessions === 0),
        )
        for (const [text, equal] of byText(judged)) {
          const count = counts.get(text) ?? 0
          // A sender whose session has ended resends into a new one, which does not know its packet ids.
          this.#judgeCount(
            client,
            equal,
            lostSessions > 0 && this.#mayOverflow ? Math.min(count, equal.length) : count,
          )
        }
      }
    }
  }

  get #mayOverflow(): boolean {
    const { mqttClients, plan } = this.world
    const { backlogBytes = Infinity } = plan.limits ?? {}
    return mqttClients.some(({ outbound }) => outbound.all.length * maxStoredBytes > backlogBytes)
  }

  #judgeOverflow({ plan: { name } }: MqttClient): void {
    this.judged.overflows++
    for (const { id, core } of this.world.alive())
      if (
        core.status().losses?.some(({ kind, cause }) => kind === 'pending' && cause === 'backlog-bytes') !==
        true
      )
        this.accuse('the operator sees every loss', `${name} lost its session, and ${id} reports no cause`)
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
