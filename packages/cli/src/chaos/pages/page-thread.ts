/**
 * A worker thread that imitates a browser, and runs the `/client.js` build of the client library over WebSockets. All
 * WebSocket clients of a run share it.
 */
import { parentPort } from 'node:worker_threads'
import { WebSocket } from 'ws'
import { openLineBy, type ClientLine } from '../../demo/client-line.js'
import type { FromPage, ToPage } from './page-messages.js'

/** Ignores unhandled error events, as a browser's WebSocket does. */
class PageSocket extends WebSocket {
  constructor(address: string, protocol: string) {
    super(address, protocol)
    this.on('error', () => undefined)
  }
}

/** Imitates a page opened from a file, which has no origin server. */
const location = { protocol: 'file:', hostname: '', port: '' }
Object.assign(globalThis, { WebSocket: PageSocket, location, addEventListener: () => undefined })

const library = (await import(import.meta.resolve('@jwp/client/client.js'))) as typeof import('@jwp/client')
const open = openLineBy(library.connect)
const lines = new Map<number, ClientLine>()

const tell = (message: FromPage): void => parentPort!.postMessage(message)
const wordsOf = (error: unknown): string => (error instanceof Error ? error.message : String(error))

async function openPage({ page, server }: Extract<ToPage, { type: 'open' }>): Promise<void> {
  const changed = (what: string): void => {
    // The library updates its current server only after emitting the event.
    queueMicrotask(() => {
      tell({ type: 'changed', page, what, server: lines.get(page)?.server })
    })
  }
  try {
    const line = await open(server, {
      broadcast: (activity, timestamp) => {
        tell({ type: 'broadcast', page, activity, timestamp })
      },
      missed: (count) => {
        tell({ type: 'missed', page, count })
      },
      changed,
    })
    lines.set(page, line)
    changed('opened')
    tell({ type: 'opened', page })
  } catch (error) {
    tell({ type: 'opened', page, info: wordsOf(error) })
  }
}

parentPort!.on('message', (message: ToPage) => {
  const { page } = message
  switch (message.type) {
    case 'open':
      return void openPage(message)
    case 'send': {
      const { ticket, activity } = message
      lines
        .get(page)!
        .send(activity)
        .then(
          () => {
            tell({ type: 'settled', page, ticket })
          },
          (error: unknown) => {
            tell({ type: 'settled', page, ticket, info: wordsOf(error) })
          },
        )
      return
    }
    case 'leave':
      return lines.get(page)?.leave()
  }
})
