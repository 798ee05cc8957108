/**
 * A baseline server that only forwards: it writes each run of complete lines as one buffer to every reader and every
 * other link, without ordering, acknowledging or parsing.
 * argv: port [parentPort]. A connection's first line is its role: S reader, P publisher, B both, L link.
 */
import { connect, createServer, type Socket } from 'node:net'

const newline = 10
const [port, parentPort] = process.argv.slice(2).map(Number)
/** The readers and links that lines are forwarded to. */
const outs = new Set<Socket>()

function carry(socket: Socket, known?: 'L'): void {
  let role: string | undefined = known
  let rest: Buffer | undefined
  socket.setNoDelay(true)
  socket.on('error', () => {})
  socket.on('close', () => outs.delete(socket))
  if (role !== undefined) outs.add(socket)
  socket.on('data', (chunk: Buffer) => {
    let bytes = rest === undefined ? chunk : Buffer.concat([rest, chunk])
    rest = undefined
    if (role === undefined) {
      const end = bytes.indexOf(newline)
      if (end < 0) {
        rest = bytes
        return
      }
      role = bytes.toString('latin1', 0, end)
      if (role !== 'P') outs.add(socket)
      if (role !== 'L') socket.write('OK\n')
      bytes = bytes.subarray(end + 1)
    }
    const end = bytes.lastIndexOf(newline) + 1
    if (end < bytes.length) rest = bytes.subarray(end)
    if (end === 0) return
    const run = end === bytes.length ? bytes : bytes.subarray(0, end)
    for (const out of outs) if (out !== socket || role !== 'L') out.write(run)
  })
}

createServer((socket) => carry(socket)).listen(port, '127.0.0.1')
if (parentPort !== undefined) {
  const up = connect(parentPort, '127.0.0.1', () => up.write('L\n'))
  carry(up, 'L')
}
