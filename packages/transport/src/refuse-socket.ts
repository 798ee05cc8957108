/** A connection that is refused gets the reason, in its own protocol. */
import type { Socket } from 'node:net'
import { endSoon } from '@jwp/lines'
import { commandLine, type RefusalCode } from '@jwp/protocol'
import type { Dialect } from './first-bytes.js'

/** How long a peer may take to read the refusal before it is disconnected. */
const lingerMs = 2_000

/** A fatal TLS alert record with the description `protocol_version`. */
const tlsAlert = Buffer.from([0x15, 0x03, 0x01, 0x00, 0x02, 0x02, 0x46])

export interface Refusal {
  /** The command sent to JSON-lines clients. */
  readonly command: 'INVALID_MESSAGE' | 'LOGIN_FAILED'
  /** The status sent to HTTP clients. */
  readonly status:
    '400 Bad Request' | '403 Forbidden' | '404 Not Found' | '426 Upgrade Required' | '503 Service Unavailable'
  readonly info: string
  /** Default: `malformed`. */
  readonly code?: RefusalCode | undefined
}

export function refuseSocket(
  socket: Socket,
  dialect: Exclude<Dialect, 'net-ipc'>,
  { command, status, info, code = 'malformed' }: Refusal,
): void {
  // A temporary refusal gets no CONNACK, since MQTT.js would never reconnect after one.
  if (dialect === 'mqtt') return writeAndEnd(socket, status.startsWith('503') ? '' : notAuthorized(socket))
  if (dialect !== 'http') return writeAndEnd(socket, commandLine({ command, info, code }))
  const body = `${info}\n`
  const head = [
    `HTTP/1.1 ${status}`,
    'Content-Type: text/plain; charset=utf-8',
    `JWP-Error-Code: ${code}`,
    `Content-Length: ${Buffer.byteLength(body)}`,
    ...(status.startsWith('426')
      ? ['Upgrade: websocket', 'Sec-WebSocket-Version: 13', 'Connection: Upgrade, close']
      : ['Connection: close']),
    ...(status.startsWith('503') ? ['Retry-After: 1'] : []),
  ]
  writeAndEnd(socket, `${head.join('\r\n')}\r\n\r\n${body}`)
}

/** Answers TLS on a plain port with an alert, so that the peer fails immediately instead of waiting. */
export function refuseTls(socket: Socket): void {
  writeAndEnd(socket, tlsAlert)
}

/** A CONNACK with "not authorized", in the version of the CONNECT that is waiting in the socket. */
function notAuthorized(socket: Socket): Buffer {
  const isVersion5 = (socket.read() as Buffer | null)?.subarray(0, 12).includes('MQTT\x05') === true
  return isVersion5 ? Buffer.of(0x20, 3, 0, 0x87, 0) : Buffer.of(0x20, 2, 0, 5)
}

function writeAndEnd(socket: Socket, data: string | Buffer): void {
  socket.write(data)
  endSoon(socket, lingerMs)
  // Discard further input. Left unread, it would make the kernel reset the connection and lose the refusal.
  socket.resume()
}

/** A shared listener, because a closure would keep its whole scope alive for as long as the socket. */
export const ignoreError = (): void => undefined
