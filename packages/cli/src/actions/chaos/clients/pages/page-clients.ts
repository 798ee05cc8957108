/** WebSocket clients that imitate browser pages. The browser build of the client library runs in a worker thread. */
import { Worker } from 'node:worker_threads'
import type { Endpoint } from '@jwp/client'
import type {
  ClientConnection,
  ClientListener,
  Connector,
} from '../../../../shared/workload/client-connection.js'
import type { FromPage, ToPage } from './page-messages.js'

interface Page {
  readonly listener: ClientListener
  server: Endpoint | undefined
  /** Called once, with undefined when the client has connected, or else with the error message. */
  readonly opened: (info: string | undefined) => void
}

interface OpenSend {
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

export class PageClients {
  readonly #thread = new Worker(new URL(import.meta.resolve('#page-thread')))
  readonly #pages: Page[] = []
  /** Pending sends, by ticket number. */
  readonly #sends = new Map<number, OpenSend>()
  #nextTicket = 1

  constructor() {
    this.#thread.on('message', (message: FromPage) => {
      this.#handle(message)
    })
    // The worker must not keep the process alive.
    this.#thread.unref()
  }

  readonly open: Connector = (server, listener) =>
    new Promise((resolve, reject) => {
      const page = this.#pages.length
      const opened = (info: string | undefined): void => {
        if (info === undefined) resolve(this.#connectionOf(page))
        else reject(new Error(info))
      }
      this.#pages.push({ listener, server: undefined, opened })
      this.#post({ type: 'open', page, server })
    })

  close(): void {
    void this.#thread.terminate()
  }

  #connectionOf(page: number): ClientConnection {
    const serverOf = (): Endpoint | undefined => this.#pages[page]!.server
    return {
      get server() {
        return serverOf()
      },
      send: (activity) =>
        new Promise<void>((resolve, reject) => {
          const ticket = this.#nextTicket++
          this.#sends.set(ticket, { resolve, reject })
          this.#post({ type: 'send', page, ticket, activity })
        }),
      leave: () => {
        this.#post({ type: 'leave', page })
      },
    }
  }

  #post(message: ToPage): void {
    this.#thread.postMessage(message)
  }

  #handle(message: FromPage): void {
    const page = this.#pages[message.page]!
    switch (message.type) {
      case 'opened':
        return page.opened(message.info)
      case 'broadcast':
        return page.listener.broadcast(message.activity, message.timestamp)
      case 'missed':
        return page.listener.missed(message.count)
      case 'changed':
        page.server = message.server
        return page.listener.changed(message.what)
      case 'settled': {
        const send = this.#sends.get(message.ticket)
        this.#sends.delete(message.ticket)
        if (message.info === undefined) send?.resolve()
        else send?.reject(new Error(message.info))
        return
      }
    }
  }
}
