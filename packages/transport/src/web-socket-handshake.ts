/** How a WebSocket begins (RFC 6455, section 4.2): an HTTP request that asks for one, and the answer. */
import { createHash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import type { Refusal } from './refuse-socket.js'
import { deflateHeader } from './web-socket-deflate.js'

/** The WebSocket subprotocol for JSON lines (docs/reference/client-protocol.md). */
export const subprotocol = 'jwp.v1'
/** The same, except that the server may continue a line in its next message. */
const splitSubprotocol = 'jwp.v1.split'
/** The GUID that RFC 6455 defines for Sec-WebSocket-Accept. */
const standardSuffix = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11'
/** Paths accepted for MQTT besides `/`: the defaults of MQTT clients and of other brokers. */
const mqttPaths = ['/mqtt', '/mqtt/', '/ws', '/ws/']

type HttpRefusal = Pick<Refusal, 'status' | 'info'>

export const asksForWebSocket = ({ headers, method, httpVersion }: IncomingMessage): boolean =>
  method === 'GET' &&
  httpVersion === '1.1' &&
  hasToken(headers.upgrade, 'websocket') &&
  hasToken(headers.connection, 'upgrade')

const hasToken = (list: string | undefined, token: string): boolean =>
  list?.split(',').some((each) => each.trim().toLowerCase() === token) === true

const offeredBy = ({ headers }: IncomingMessage): string[] | undefined =>
  headers['sec-websocket-protocol']?.split(',').map((name) => name.trim())

/** Undefined: the client does not offer MQTT. */
export const mqttSubprotocolOf = (request: IncomingMessage): string | undefined =>
  offeredBy(request)?.find((name) => name === 'mqtt' || name === 'mqttv3.1')

/** Undefined: the client needs whole lines. */
export const splitSubprotocolOf = (request: IncomingMessage): string | undefined =>
  offeredBy(request)?.find((name) => name === splitSubprotocol)

/** The 101 response's headers, or the reason to refuse the upgrade. */
export function answerHandshake(
  request: IncomingMessage,
  chosen = subprotocol,
  compresses = false,
): string | HttpRefusal {
  const { headers, url = '/' } = request
  const path = url.split('?', 1)[0]
  const key = headers['sec-websocket-key'] ?? ''
  if (path !== '/' && (!mqttPaths.includes(path!) || chosen.startsWith(subprotocol)))
    return { status: '404 Not Found', info: 'the WebSocket endpoint is at the path /' }
  if (headers['sec-websocket-version'] !== '13')
    return { status: '426 Upgrade Required', info: 'only WebSocket version 13 is supported' }
  if (!/^[+/\dA-Za-z]{22}==$/.test(key))
    return { status: '400 Bad Request', info: 'Sec-WebSocket-Key must be 16 bytes in base64' }
  const offered = offeredBy(request)
  // Offering no subprotocol is allowed, for tools such as websocat.
  if (offered?.includes(chosen) === false)
    return { status: '400 Bad Request', info: `only the subprotocol ${subprotocol} is supported` }
  return [
    'HTTP/1.1 101 Switching Protocols',
    'Upgrade: websocket',
    'Connection: Upgrade',
    `Sec-WebSocket-Accept: ${createHash('sha1')
      .update(key + standardSuffix)
      .digest('base64')}`,
    ...(offered === undefined ? [] : [`Sec-WebSocket-Protocol: ${chosen}`]),
    ...(compresses ? [deflateHeader] : []),
    '\r\n',
  ].join('\r\n')
}
