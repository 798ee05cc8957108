/**
 * Checks that a client's requests take effect in the order of sending, although it does not wait for answers: it gets
 * its own messages from between a SUBSCRIBE and an UNSUBSCRIBE, and no others.
 */
import { MqttExcuses } from './mqtt-excuses.js'

const guarantee = 'pipelined MQTT requests keep their order'

export class MqttPipelining extends MqttExcuses {
  judge(): void {
    for (const client of this.world.mqttClients) {
      const { probes } = client.prober
      for (const [k, { topic, texts, connection, atMs, isEnded }] of probes.entries()) {
        const excuse = this.forkOf([client], atMs, Infinity)?.excuse
        if (!this.run.coverage.of(guarantee, 'subscriptions').checksUnless(excuse)) continue
        const expected = isEnded ? ['first', 'last'] : ['first']
        // A connection may end at any time. But what has arrived of a later round shows that this one is complete.
        const later = probes[k + 2]
        const isComplete = later?.connection === connection && later.texts.length > 0
        if (String(texts) !== String(isComplete ? expected : expected.slice(0, texts.length)))
          this.accuse(guarantee, `${client.plan.name} got "${String(texts)}" on ${topic}`)
      }
    }
  }
}
