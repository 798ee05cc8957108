/**
 * Checks that a request keeps its properties through resends and merges, and that its response topic matches its
 * publisher and number.
 */
import { answerTopicOf, fromBase64 } from '@jwp/protocol'
import { isInbox, type RoomClient } from '../processes/room-client.js'
import { Checker } from './checker.js'
import type { ShadowLog } from './log-shadow.js'
import { asciiOf } from './read-bytes.js'

/** MQTT's encoding of an ASCII string of fewer than 256 characters. */
const mqttString = (text: string): string => `\0${String.fromCharCode(text.length)}${text}`

export class RequestProperties extends Checker {
  judge({ entries }: ShadowLog, clients: readonly RoomClient[]): void {
    if (!clients.some(({ options }) => options.sendsRequests)) return
    for (const { key, topic, body } of entries) {
      if (!isInbox(topic) || !topic!.includes('/from/')) continue
      const [, props = ''] = /"props":"([^"]*)"/.exec(asciiOf(body)) ?? []
      const encoded = asciiOf(fromBase64(props))
      const [publisher, n] = key.split(':') as [string, string]
      const address = `\x08${mqttString(answerTopicOf(publisher, Number(n))!)}\x09${mqttString(n)}`
      const user = `\x26${mqttString('to')}${mqttString(topic!)}`
      // A server adds no response topic while its cluster may have servers without MQTT.
      if (encoded !== address + user && encoded !== user)
        this.accuse('requests keep their properties', `${key} has ${JSON.stringify(encoded)}`)
    }
  }
}
