/**
 * Checks that no MQTT client is flooded. Without a Receive Maximum, the server may run ahead of it by 20 messages and
 * one for each acknowledgement, doubled for every 3 s. That bound holds whatever a fault delays.
 */
import { initialWindow, windowDoublesEveryMs } from '../processes/mqtt/lead.js'
import { Checker } from './checker.js'

const guarantee = "an MQTT client's window follows its acknowledgements"

export class MqttWindows extends Checker {
  judge(): void {
    for (const { plan, connections } of this.world.mqttClients)
      for (const { lead, atMs: openedMs } of connections) {
        this.run.coverage.of(guarantee, 'deliveries').check(lead.samples.length)
        const excess = lead.samples.find(({ lead, acknowledged, atMs }) => {
          const doublings = Math.floor((atMs - openedMs) / windowDoublesEveryMs)
          return lead > (plan.receiveMaximum ?? (initialWindow + acknowledged) * 2 ** doublings)
        })
        if (excess !== undefined)
          this.accuse(guarantee, `${plan.name} was sent ${excess.lead} messages ahead`)
      }
  }
}
