/** Turns a stream's events into `deliver` effects. */
import type { ClientId, Platform, ServerCommand } from '@jwp/protocol'
import type { ClientWindows } from '../subscriptions/client-windows.js'
import type { Outbox } from '../../outbox.js'
import type { EventBuffer } from './event-buffer.js'
import type { Stream } from './stream.js'
import { commandEvent } from './stream-event.js'

export interface StreamWriterNeeds {
  readonly outbox: Pick<Outbox, 'deliver'>
  readonly platform: Pick<Platform, 'encodeUtf8'>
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
      const activities = this.#needs.outbox.deliver(clients, events)
      this.activitiesWritten += clients.length * activities
      if (stream.isWindowed) this.#needs.clientWindows.sent(clients, activities)
    }
  }

  writeCommand({ clients }: { readonly clients: ReadonlySet<ClientId> }, command: ServerCommand): void {
    this.#needs.outbox.deliver([...clients], [commandEvent(command, this.#needs.platform)])
  }
}
