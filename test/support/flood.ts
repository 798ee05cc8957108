/** Publishes as fast as a socket allows, and waits until all messages are logged. */
import { connect } from 'node:net'
import { createInterface } from 'node:readline'

const messagesPerWrite = 100
/**
 * The publisher requests `resume`, so that it only gets a gap notice if its reading falls behind the log's retention.
 * Otherwise the server would close the connection, and the latest publishes would be lost.
 */
const login = { command: 'LOGIN', username: 'anonymous', features: ['ack', 'resume', 'topics'] }

/**
 * Publishes `count` activities {k, text}, k rising from `first`, with texts of `textBytes`. Resolves when the last of
 * them is in the log; a server that slows its publishers makes that later.
 * @param topicOf the topic of each (default: none has one)
 */
export async function flood(
  port: number,
  {
    first = 1,
    count,
    textBytes,
    topicOf,
  }: { first?: number; count: number; textBytes: number; topicOf?: (k: number) => string },
): Promise<void> {
  const socket = connect(port, '127.0.0.1')
  const failed = new Promise<never>((_resolve, reject) => {
    socket.once('error', reject)
    socket.once('close', () => {
      reject(new Error('the server hung up on the publisher'))
    })
  })
  failed.catch(() => undefined)
  const logged = new Promise<void>((resolve) => {
    createInterface({ input: socket }).on('line', (line) => {
      if (line.startsWith('{"command":"ACTIVITY_ACK"') && (JSON.parse(line) as { id: number }).id >= count)
        resolve()
    })
  })
  socket.write(`${JSON.stringify(login)}\n`)
  const text = 'x'.repeat(textBytes)
  for (let id = 1; id <= count;) {
    let lines = ''
    for (let i = 0; i < messagesPerWrite && id <= count; i++, id++) {
      const activity = { k: first + id - 1, text }
      const topic = topicOf?.(activity.k)
      lines += `${JSON.stringify({ command: 'ACTIVITY_MESSAGE', id, topic, activity })}\n`
    }
    if (!socket.write(lines))
      await Promise.race([failed, new Promise((resolve) => socket.once('drain', resolve))])
  }
  await Promise.race([failed, logged])
  await new Promise<void>((resolve) => socket.end(resolve))
}
