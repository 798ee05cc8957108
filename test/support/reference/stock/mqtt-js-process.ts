/** MQTT.js clients, directed by `MqttJs` through standard input. Each event is a line that starts with its client. */
import { createInterface } from 'node:readline'
import { connect, type IClientOptions, type MqttClient } from 'mqtt'

export type Command = { readonly client: string } & (
  | { readonly do: 'connect'; readonly url: string; readonly options: IClientOptions }
  | { readonly do: 'subscribe'; readonly filter: string }
  | { readonly do: 'publish'; readonly topic: string; readonly text: string }
  | { readonly do: 'end' }
)

const clients = new Map<string, MqttClient>()

for await (const line of createInterface(process.stdin)) {
  const command = JSON.parse(line) as Command
  const report = (event: string, detail: unknown = ''): void =>
    console.log(`${command.client} ${event} ${String(detail)}`)
  const reportOutcome = (event: string, detail: string) => (error?: Error | null) =>
    error ? report('error', error.message) : report(event, detail)
  const client = clients.get(command.client)!
  switch (command.do) {
    case 'connect':
      clients.set(
        command.client,
        connect(command.url, command.options)
          .on('connect', ({ sessionPresent }) => report('connect', sessionPresent ? 'resumed' : 'new'))
          .on('message', (topic, payload) => report('message', `${topic} ${payload.toString()}`))
          .on('close', () => report('close'))
          .on('error', ({ message }) => report('error', message)),
      )
      break
    case 'subscribe':
      client.subscribe(command.filter, { qos: 1 }, reportOutcome('suback', command.filter))
      break
    case 'publish':
      client.publish(command.topic, command.text, { qos: 1 }, reportOutcome('puback', command.text))
      break
    case 'end':
      client.end()
  }
}
