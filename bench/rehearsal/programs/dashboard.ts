/** A dashboard without a session. It subscribes at every connection, and shows the last message of each topic. */
import { record } from './harness.js'
import { connectMqtt } from './mqtt-connection.js'

/** Resolves at the first SUBACK. */
export function openDashboard(name: string): Promise<void> {
  const client = connectMqtt(name, {})
  const shown = new Map<string, string>()
  client.on('message', (topic, payload, { retain: isRetained }) => {
    const text = payload.toString()
    if (isRetained || shown.get(topic) !== text) record(name, { saw: 'shown', topic, text, isRetained })
    shown.set(topic, text)
  })
  return new Promise((resolve) =>
    client.on('connect', () =>
      client.subscribe(['dev/+/state', 'dev/+/status'], { qos: 1 }, (error) => error ?? resolve()),
    ),
  )
}
