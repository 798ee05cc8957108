/** A Socket.IO client for the URL in its argument. At /admin, it prints the list that the admin UI's page shows. */
import { io } from 'socket.io-client'

const socket = io(process.argv[2])
socket.on('connect', () => console.log(`connected ${socket.id}`))
socket.on('all_sockets', (sockets: { id: string; nsp: string }[]) => {
  const ids = sockets.filter(({ nsp }) => nsp === '/').map(({ id }) => id)
  console.log(`sockets ${ids.sort().join(' ')}`)
})
