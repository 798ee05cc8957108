/** A name server for one host of a test site. It answers from a JSON file of names and addresses, or not at all. */
import { createSocket } from 'node:dgram'
import { readFileSync } from 'node:fs'

const [address, file] = process.argv.slice(2) as [string, string]
const headerBytes = 12
const socket = createSocket('udp4')

socket.on('message', (query, sender) => {
  const addresses = JSON.parse(readFileSync(file, 'utf8')) as Record<string, string> | 'silent'
  if (addresses === 'silent') return
  const nameEnd = query.indexOf(0, headerBytes)
  const found = addresses[query.toString('latin1', headerBytes + 1, nameEnd)]
  const isAnswered = found !== undefined && query.readUInt16BE(nameEnd + 1) === 1
  // The reply repeats the question. An answer refers to its name, and has the type A and no time to live.
  const flags = [0x81, found === undefined ? 0x83 : 0x80, 0, 1, 0, Number(isAnswered), 0, 0, 0, 0]
  const answer = isAnswered
    ? [0xc0, headerBytes, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, ...found.split('.').map(Number)]
    : []
  const reply = [...query.subarray(0, 2), ...flags, ...query.subarray(headerBytes, nameEnd + 5), ...answer]
  socket.send(Buffer.from(reply), sender.port, sender.address)
})
socket.bind(53, address, () => console.log('ready'))
