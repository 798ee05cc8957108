/** JWP delivers in batches, and Engine.IO would write each packet of a batch with a system call of its own. */
import type { Writable } from 'node:stream'
import type { Socket } from 'socket.io'

/** Private in the types. Long-polling, WebTransport and uWebSockets.js have no such stream, and need none. */
type Transport = { socket?: { _socket?: Partial<Writable> } }

const known = new WeakSet<Socket['conn']>()

export function corkBatches(conn: Socket['conn']): void {
  if (known.has(conn)) return
  known.add(conn)
  conn.on('flush', (packets: unknown[]) => {
    const stream = packets.length > 1 ? (conn.transport as unknown as Transport).socket?._socket : undefined
    if (stream?.cork === undefined) return
    stream.cork()
    process.nextTick(() => stream.uncork?.())
  })
}
