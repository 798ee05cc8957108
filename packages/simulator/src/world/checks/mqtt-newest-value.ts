/**
 * Checks, from what the clients saw, that an old message never follows a newer one from the same client id.
 * A subscriber that keeps the last value then ends with the newest.
 *
 * QoS 1 may repeat messages, so "old" means that the publisher had its acknowledgement before it sent the newer one.
 */
import type { MqttClient } from '../processes/mqtt/mqtt-client.js'
import type { Published } from '../processes/mqtt/outbound.js'
import { MqttExcuses } from './mqtt-excuses.js'

const guarantee = 'an old MQTT message never follows a newer one'

export class MqttNewestValue extends MqttExcuses {
  judge(): void {
    const { mqttClients } = this.world
    for (const client of mqttClients.filter(({ isWorker }) => !isWorker))
      for (const sender of mqttClients)
        if (sender.plan.publishes?.text === undefined && sender.plan.changesId !== true)
          this.#judgePair(client, sender)
  }

  #judgePair(client: MqttClient, sender: MqttClient): void {
    const published = new Map(sender.outbound.all.map((message) => [message.text, message]))
    let newest: { readonly message: Published; readonly connection: number } | undefined
    for (const { text, topic, connection, atMs } of client.inbound.arrived) {
      const message = published.get(text)
      // A subscription's retained messages come apart from the live ones.
      if (message === undefined || topic.startsWith('state/')) continue
      // A new connection begins with the messages whose acknowledgements the log lacks.
      if (newest?.connection !== connection || message.atMs >= newest.message.atMs)
        newest = { message, connection }
      const excuse = this.#whyLate(client, sender, message, atMs)
      const isOld = (message.completedAtMs ?? Infinity) < newest.message.atMs
      if (this.run.coverage.of(guarantee, 'deliveries').checksUnless(excuse) && isOld)
        this.accuse(guarantee, `${client.plan.name} got ${text} after ${newest.message.text}`)
    }
  }

  /**
   * Why the message may arrive late: a diverged log had acknowledged or delivered it, or the publisher has resent it
   * into a new session, which does not know the old one's packet ids.
   */
  #whyLate(
    client: MqttClient,
    sender: MqttClient,
    message: Published,
    arrivedMs: number,
  ): string | undefined {
    const lost = sender.lostSessions.find(({ atMs }) => atMs >= message.atMs && atMs <= arrivedMs)
    return (
      this.forkThatAcknowledged(sender, message)?.excuse ??
      this.forkOf([client], message.atMs, arrivedMs)?.excuse ??
      (lost && this.whySessionMayEnd(sender, lost))
    )
  }
}
