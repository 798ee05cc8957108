/** A member of the chat, in Node and in a page. A page gets the function's source, so it must refer to nothing outside. */
import type { Connection } from '@jwp/client'
import type { Balancer, Recorder } from '#support/rehearsal/observations.js'

/** Records what happens to a connection that is open. */
export function watchConnection(
  connection: Connection,
  name: string,
  record: Recorder,
  balancer: Balancer,
): void {
  record(name, { saw: 'connected', balancer })
  connection.on('connected', () => record(name, { saw: 'connected', balancer }))
  connection.on('disconnected', () => record(name, { saw: 'disconnected' }))
  connection.on('gap', () => record(name, { saw: 'gap' }))
  connection.on('warning', (text) => console.log(`${new Date().toISOString()} ${name}: ${text}`))
  connection.on('closed', (error) => record(name, { saw: 'failure', info: `was closed: ${String(error)}` }))
}

/** Subscribes to the chat. @returns a function that sends the next message */
export async function joinChat(connection: Connection, name: string, record: Recorder): Promise<() => void> {
  const subscription = connection.subscribe('chat/#')
  void subscription.forEach(({ activity, timestamp }) =>
    record(name, {
      saw: 'received',
      stream: activity['stream'] as string,
      n: activity['n'] as number,
      timestamp,
    }),
  )
  await subscription.ready
  record(name, { saw: 'subscribed', streams: ['chat/'], audience: 'chat' })
  let sent = 0
  return () => {
    const message = { stream: `chat/${name}`, n: ++sent }
    record(name, { saw: 'sent', ...message })
    connection.send(message, { topic: message.stream }).then(
      () => record(name, { saw: 'acknowledged', ...message }),
      (error: unknown) =>
        record(name, { saw: 'failure', info: `could not send #${message.n}: ${String(error)}` }),
    )
  }
}
