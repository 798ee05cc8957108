/**
 * Every accepted difference between JWP and Mosquitto 2.0.11. The model follows MQTT 5, and departs from its plainest
 * reading only where one of these rules names the broker. So where Mosquitto is at fault, JWP is still held to the
 * specification.
 */
export type Broker = 'jwp' | 'mosquitto'

interface Rule {
  readonly of: Broker
  /**
   * `allowed`: MQTT permits the behaviour. `deviation`: JWP departs from MQTT, as listed in docs/build/mqtt.md.
   * `fault`: a bug in Mosquitto.
   */
  readonly is: 'allowed' | 'deviation' | 'fault'
  readonly source: string
}

const allowed = (of: Broker, source: string): Rule => ({ of, is: 'allowed', source })
const deviation = (source: string): Rule => ({ of: 'jwp', is: 'deviation', source })
const fault = (source: string): Rule => ({ of: 'mosquitto', is: 'fault', source })

export const rules = {
  'overlapping subscriptions get one copy per identifier': allowed('jwp', 'MQTT-3.3.4-2, MQTT-3.3.4-4'),
  'QoS 0 waits behind a full window': allowed('jwp', 'section 4.9'),
  'without a Receive Maximum, the window beyond 20 depends on timing': allowed('jwp', 'section 4.9'),
  'nothing is sent once DISCONNECT has been read': allowed('jwp', 'section 3.14.4'),
  'a shared subscription is granted QoS 1 at most': allowed('jwp', 'MQTT-3.8.4-7'),
  'shared messages wait for any connected member': allowed('jwp', 'section 4.8.2'),
  'a disconnection returns shared messages to their group': deviation('MQTT-4.4.0-1'),
  'a filter has at most 512 bytes': deviation('section 4.7.3'),
  'a QoS 2 message that cannot be resent is released': deviation('MQTT-4.3.3-4'),

  'QoS 2 is forwarded at PUBREL': allowed('mosquitto', '3.1.1: figure 4.3, method A'),
  'retained messages come in the order of their topics': allowed(
    'mosquitto',
    'section 3.3.1.3 sets no order',
  ),
  'a takeover sends no DISCONNECT': fault('MQTT-3.1.4-3'),
  'in 3.1.1 the first of overlapping subscriptions sets the QoS': fault('3.1.1: MQTT-3.3.5-1'),
  'resubscribing keeps No Local and Retain As Published': fault('MQTT-3.8.4-3'),
  'a shared subscription gets retained messages': fault('section 4.8.2'),
  'Message Expiry 0 is no expiry': fault('MQTT-3.3.2-5, MQTT-3.3.2-6'),
  'a takeover that resumes the session discards the will': fault('MQTT-3.1.2-8'),
  'a new connection discards a delayed will although the session ends': fault('MQTT-3.1.2-8'),

  // The effects of the following faults are not modelled, so the rest of the sequence is compared only for JWP.
  'an acknowledgement lets out more than Receive Maximum': fault('MQTT-3.3.4-9'),
  'a discarded message keeps its place in the window': fault('MQTT-3.1.2-25'),
  'a resumed session keeps its former window': fault('MQTT-4.9.0-1'),
  'a will waits for its delay although its session has ended': fault('MQTT-3.1.2-8'),
  'a message that has expired in flight is not resent': fault('MQTT-4.4.0-1, MQTT-4.3.3-7'),
  'the subscriptions of an ended session get its will': fault('MQTT-3.1.2-6'),
} as const satisfies Record<string, Rule>

export type RuleName = keyof typeof rules
