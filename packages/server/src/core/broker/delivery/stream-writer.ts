/** Turns a stream's events into `deliver` effects. */
import type { ClientId, ServerCommand } from '@jwp/protocol'
import type { ClientWindows } from '../subscriptions/client-windows.js'
import type { Outbox } from '../../outbox.js'
import type { EventBuffer } from './event-buffer.js'
import type { Stream } from './stream.js'

export interface StreamWriterNeeds {
  readonly outbox: Pick<Outbox, 'deliver'>
  readonly clientWindows: Pick<ClientWindows, 'sent'>
}

export class StreamWriter {
  readonly #needs: StreamWriterNeeds
  /** Messages delivered since startup, counted once per recipient. */
  activitiesWritten = 0

  constructor(needs: StreamWriterNeeds) {
    this.#needs = needs
  }

  write(stream: Stream, buffer: EventBuffer): void {
    for (const { clients, events } of buffer.deliveriesTo(stream.clients)) {
      this.#needs.outbox.deliver(clients, events)
      const activities = events.reduce((sum, { run }) => sum + (run?.count ?? 0), 0)
      this.activitiesWritten += clients.length * activities
      if (stream.isWindowed) this.#needs.clientWindows.sent(clients, activities)
    }
  }

  writeCommand({ clients }: { readonly clients: ReadonlySet<ClientId> }, command: ServerCommand): void {
    this.#needs.outbox.deliver([...clients], [{ command }])
  }
}
