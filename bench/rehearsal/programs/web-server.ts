/** A Socket.IO server with connection state recovery, which broadcasts numbered events. It runs on a host of its name. */
import { createAdapter } from '@jwp/socket.io-adapter'
import { Server } from 'socket.io'
import { chatEveryMs, webPort } from '../population.js'
import { every, follow, record, settings } from './harness.js'
import { openConnection } from './library-connection.js'

const name = settings.names[0]!
const onError = (error: Error): void => console.log(`${new Date().toISOString()} ${error.message}`)
const io = new Server(webPort, {
  adapter: createAdapter(await openConnection(name), { onError }),
  connectionStateRecovery: {},
})

let sent = 0
const broadcast = (): void => {
  const message = { stream: `socket.io/${name}`, n: ++sent }
  record(name, { saw: 'sent', ...message, isAssumed: true })
  // An emit has no result, so the program may rely on it.
  io.emit('news', message)
  record(name, { saw: 'acknowledged', ...message })
}
await follow(() => every(chatEveryMs, broadcast))
