/** The chat's Socket.IO server. Without `connectionStateRecovery`, a page would never get what it has missed. */
import { createServer } from 'node:http'
import { once } from 'node:events'
import { Server } from 'socket.io'
import { publishOnRequest } from './publish-on-request.js'

const server = createServer((_, response) => response.end('ok\n'))
const io = new Server(server, { connectionStateRecovery: {} })
io.on('connection', (socket) => socket.on('message', (_, acknowledge: () => void) => acknowledge()))
await once(server.listen(3781), 'listening')
await publishOnRequest((message) => io.emit('message', message))
