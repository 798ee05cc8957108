// Serves the router by server-sent events and by WebSocket:  node server.js 3000 localhost:3781
import { createHTTPServer } from '@trpc/server/adapters/standalone'
import { applyWSSHandler } from '@trpc/server/adapters/ws'
import { WebSocketServer } from 'ws'
import { createRouter } from './router.js'

const [port = '3000', ...servers] = process.argv.slice(2)
const router = createRouter(servers.length > 0 ? servers : ['localhost:3781'])
const server = createHTTPServer({ router })
applyWSSHandler({ router, wss: new WebSocketServer({ server }) })
server.listen(Number(port), '127.0.0.1', () => console.log(`listening on port ${port}`))
