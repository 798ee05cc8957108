/** The checker for MQTT deliveries in a chaos run. */
import test from 'ava'
import { judgeMqtt, type MqttNotes } from '#dist/actions/chaos/clients/mqtt/mqtt-guarantee.js'

/** m1 has published 1, 2 and 3, and gets them all; m2 gets `numbers`. */
function judged([from, to]: readonly [1 | 2, 1 | 2], numbers: readonly number[], hasTotalOrder = true) {
  const receipts = (all: readonly number[]) => all.map((number) => ({ publisher: 'm1', number }))
  const clients: MqttNotes[] = [
    { name: 'm1', qos: from, visits: 1, sent: 3, acknowledged: [1, 2, 3], received: receipts([1, 2, 3]) },
    { name: 'm2', qos: to, visits: 1, sent: 0, acknowledged: [], received: receipts(numbers) },
  ]
  return judgeMqtt(clients, () => hasTotalOrder)
}

test('an MQTT duplicate is a violation only if both ends use QoS 2', (t) => {
  t.like(judged([2, 2], [1, 2, 3]), { due: 6, delivered: 6, examples: [] })
  t.like(judged([2, 2], [1, 2, 1, 3]), { twice: 1, repeated: 0 })
  t.like(judged([1, 2], [1, 2, 1, 3]), { twice: 0, repeated: 1, outOfOrder: 0 })
  t.like(judged([2, 1], [1, 2, 1, 3]), { twice: 0, repeated: 1, outOfOrder: 0 })
})

test('MQTT loss and reordering are violations while total order holds, and a message that was never sent always is', (t) => {
  t.like(judged([1, 1], [3, 1]), { lost: 1, outOfOrder: 1, excused: 0 })
  t.like(judged([2, 2], [3, 1, 4], false), { lost: 0, outOfOrder: 0, excused: 2, unasked: 1 })
})
