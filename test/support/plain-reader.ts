/**
 * A plain-protocol client that runs as its own process, so that tests can kill it and observe how the kernel closes its
 * socket. Arguments: port, user, secret. It prints its local port and the texts that it receives.
 */
import { connect, type AddressInfo } from 'node:net'
import { createInterface } from 'node:readline'

const [port, username, secret] = process.argv.slice(2)
const socket = connect(Number(port), '127.0.0.1', () => {
  process.stdout.write(`port ${(socket.address() as AddressInfo).port}\n`)
  socket.write(`${JSON.stringify({ command: 'LOGIN', username, secret })}\n`)
})
createInterface({ input: socket }).on('line', (line) => {
  const { command, activity } = JSON.parse(line) as { command: string; activity?: { text: string } }
  process.stdout.write(`${activity === undefined ? command : `got ${activity.text}`}\n`)
})
