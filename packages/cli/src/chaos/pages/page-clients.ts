/** WebSocket clients that imitate browser pages. The browser build of the client library runs in a worker thread. */
import { Worker } from 'node:worker_threads'
import type { Endpoint } from '@jwp/client'
import type { ClientLine, Hearing, OpenLine } from '../../demo/client-line.js'
import type { FromPage, ToPage } from './page-messages.js'

interface Page {
  readonly hearing: Hearing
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
      this.#heard(message)
    })
    // The worker must not keep the process alive.
    this.#thread.unref()
  }

  readonly open: OpenLine = (server, hearing) =>
    new Promise((resolve, reject) => {
      const page = this.#pages.length
      const opened = (info: string | undefined): void => {
        if (info === undefined) resolve(this.#lineOf(page))
        else reject(new Error(info))
      }
      this.#pages.push({ hearing, server: undefined, opened })
      this.#tell({ type: 'open', page, server })
    })

  close(): void {
    void this.#thread.terminate()
  }

  #lineOf(page: number): ClientLine {
    const serverOf = (): Endpoint | undefined => this.#pages[page]!.server
    return {
      get server() {
        return serverOf()
      },
      send: (activity) =>
        new Promise<void>((resolve, reject) => {
          const ticket = this.#nextTicket++
          this.#sends.set(ticket, { resolve, reject })
          this.#tell({ type: 'send', page, ticket, activity })
        }),
      leave: () => {
        this.#tell({ type: 'leave', page })
      },
    }
  }

  #tell(message: ToPage): void {
    this.#thread.postMessage(message)
  }

  #heard(message: FromPage): void {
    const page = this.#pages[message.page]!
    switch (message.type) {
      case 'opened':
        return page.opened(message.info)
      case 'broadcast':
        return page.hearing.broadcast(message.activity, message.timestamp)
      case 'missed':
        return page.hearing.missed(message.count)
      case 'changed':
        page.server = message.server
        return page.hearing.changed(message.what)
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
