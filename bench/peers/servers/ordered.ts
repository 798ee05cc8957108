/**
 * The baseline server for one topic. It replicates every line as JWP would, and delivers it to every reader without
 * parsing it. A client's first line is its role; `P` only publishes.
 * argv: port root clockPort, or: port below-root|deeper parentPort
 */
import type { Socket } from 'node:net'
import { joined, OrderedFlow, readUnits } from './ordered-flow.js'

const newline = 10
const [port, role = '', neighbourPort] = process.argv.slice(2)
const readers = new Set<Socket>()

const flow: OrderedFlow = new OrderedFlow({
  port: Number(port),
  role,
  neighbourPort: Number(neighbourPort),
  accept(client, first) {
    const end = first.indexOf(newline)
    client.write('OK\n')
    if (first.toString('latin1', 0, end) !== 'P') readers.add(client)
    client.on('close', () => readers.delete(client))
    readUnits(client, first.subarray(end + 1), submitLines)
  },
  deliver(blocks) {
    const bytes = joined(blocks)
    for (const reader of readers) reader.write(bytes)
  },
})

function submitLines(bytes: Buffer): number {
  const end = bytes.lastIndexOf(newline) + 1
  const run = end === bytes.length ? bytes : bytes.subarray(0, end)
  let count = 0
  for (let at = run.indexOf(newline); at >= 0; at = run.indexOf(newline, at + 1)) count++
  if (count > 0) flow.submit(run, count)
  return end
}
