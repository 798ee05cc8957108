/** Turns a stream's events into deliveries. */
import type { ClientId } from '@jwp/protocol'
import type { StreamNotice } from '../common/client-events.js'
import type { ClientWindows } from './client-windows.js'
import type { EventBuffer } from './event-buffer.js'
import type { Stream } from './stream.js'
import type { ClientOutput } from '../common/client-outbox.js'

export interface StreamWriterNeeds {
  readonly outbox: Pick<ClientOutput, 'deliver' | 'encode'>
  readonly clientWindows: Pick<ClientWindows, 'sent'>
}

export class StreamWriter {
  /** Messages delivered since startup, counted once per recipient. */
  activitiesWritten = 0

  constructor(private readonly needs: StreamWriterNeeds) {}

  write(stream: Stream, buffer: EventBuffer): void {
    for (const { clients, events } of buffer.deliveriesTo(stream.clients)) {
      this.needs.outbox.deliver(clients, events)
      const activities = events.reduce((sum, { run }) => sum + (run?.count ?? 0), 0)
      this.activitiesWritten += clients.length * activities
      if (stream.isWindowed) this.needs.clientWindows.sent(clients, activities)
    }
  }

  writeNotice({ clients }: { readonly clients: Iterable<ClientId> }, notice: StreamNotice): void {
    this.needs.outbox.deliver([...clients], [this.needs.outbox.encode(notice)])
  }
}
