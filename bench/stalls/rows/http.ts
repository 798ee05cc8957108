/** The HTTP endpoints for clients, monitoring and pages. */
import { once } from 'node:events'
import { request } from 'node:http'
import type { Duplex } from 'node:stream'
import { counts, text } from '../fill.js'
import type { Row } from '../stage.js'
import { get } from './operators.js'

export const httpRows: readonly Row[] = [
  ...['/healthz', '/livez', '/status', '/metrics', '/', '/tree', '/play', '/client.js'].map(get),
  ...['/retained?topic=config/7', '/retained?topic=firmware/0'].map(get),
  ...['fleet/7/state', 'quiet/%23', 'fleet/%2B/state&limit=1000', '%2B/none'].map((topic) =>
    get(`/history?topic=${topic}`),
  ),
  { name: 'POST /publish', run: (stage) => stage.post('/publish?topic=fleet/1/state', { text }) },
  {
    name: 'GET /events: the last 10 of quiet topics',
    run: (stage) => stage.follow('/events?subscribe=quiet/%23&last=10', '"topic"', 10),
  },
  {
    name: 'GET /events: all small retained values',
    run: (stage) => stage.follow('/events?subscribe=config/%23', '"topic"', stage.scaled(counts.devices)),
  },
  {
    name: 'WebSocket handshake',
    run: async ({ servers }) => {
      const headers = {
        connection: 'upgrade',
        upgrade: 'websocket',
        'sec-websocket-version': '13',
        'sec-websocket-key': Buffer.alloc(16).toString('base64'),
      }
      const upgrade = request({ host: '127.0.0.1', port: servers.rootPort, headers }).end()
      const [, socket] = (await once(upgrade, 'upgrade')) as [unknown, Duplex]
      socket.destroy()
    },
  },
]
