/** A Socket.IO server in a process of its own, which its clients direct. Arguments: its port, and JWP's ports. */
import { createServer } from 'node:http'
import { connect } from '@jwp/client'
import { createAdapter } from '@jwp/socket.io-adapter'
import { Server } from 'socket.io'

const [port, ...brokers] = process.argv.slice(2).map(Number)
const connection = await connect({ servers: brokers.map((each) => `localhost:${each}`) })
const http = createServer()
const io = new Server(http, {
  adapter: createAdapter(connection, { requestTimeoutMs: 120_000 }),
  connectionStateRecovery: {},
})

type Ack = (value: unknown) => void
io.on('connection', (socket) => {
  socket.on('join', (room: string) => {
    void socket.join(room)
    socket.emit('joined')
  })
  socket.on('say', (room: string, text: string) => io.to(room).emit('say', text))
  socket.on(
    'count',
    (ack: Ack) =>
      void io.fetchSockets().then(
        ({ length }) => ack(length),
        (error) => ack(String(error)),
      ),
  )
})
await io.sockets.adapter.serverCount()
http.listen(port, '127.0.0.1', () => console.log('listening'))
