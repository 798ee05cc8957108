/** Socket.IO clients of the given servers. */
import { io } from 'socket.io-client'
import { webPort } from '../population.js'
import { follow, record, settings } from './harness.js'

const clientsPerServer = 5

for (const via of settings.names)
  for (let k = 1; k <= clientsPerServer; k++) {
    const name = `${via}-client-${k}`
    const socket = io(`http://${via}:${webPort}`, { forceNew: true })
    socket.on('news', (message: { stream: string; n: number }) =>
      record(name, { saw: 'received', ...message }),
    )
    socket.on('disconnect', () => record(name, { saw: 'disconnected' }))
    await new Promise<void>((resolve) => socket.once('connect', resolve))
    record(name, { saw: 'connected' })
    record(name, { saw: 'subscribed', streams: ['socket.io/'], audience: 'socket.io', via })
    socket.on('connect', () => {
      record(name, { saw: 'connected' })
      if (!socket.recovered) record(name, { saw: 'gap' })
    })
  }
await follow(() => () => undefined)
