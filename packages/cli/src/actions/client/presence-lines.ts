/** Prints presence changes as JSON lines. While stdout is blocked, only each user's latest change is kept. */
import type { Connection } from '@jwp/client'
import { visibleJson } from '@jwp/protocol'

export function printPresence(connection: Connection): void {
  const { stdout } = process
  const waiting = new Map<string, string>()
  const write = (): void => {
    for (const [username, line] of waiting) {
      if (stdout.writableNeedDrain) {
        stdout.once('drain', write)
        return
      }
      waiting.delete(username)
      stdout.write(line)
    }
  }
  connection.on('presence', (presence) => {
    const isWaiting = waiting.size > 0
    waiting.set(presence.username, `${visibleJson(JSON.stringify({ presence }))}\n`)
    if (!isWaiting) write()
  })
}
