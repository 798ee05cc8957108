/** Reads `/events` as an EventSource behind a load balancer does: it keeps only its last id, and tries the servers in turn. */
import { get } from 'node:http'
import type { Endpoint } from '@jwp/protocol'
import { createParser, type EventSourceMessage } from 'eventsource-parser'
import { keyOf, type Receipt, type ReceiverRecord } from '../../../../shared/workload/delivery-audit.js'

const retryMs = 100
/** Inactivity timeout. Traffic is continuous, so a silent stream has been disconnected. */
const silenceLimitMs = 3_000

export class EventStreamReader {
  readonly #servers: readonly Endpoint[]
  readonly #received: Receipt[] = []
  readonly #left = new AbortController()
  #lastId: string | undefined
  #attempts = 0

  /** Resolves when the stream has its first id. */
  static join(servers: readonly Endpoint[]): Promise<EventStreamReader> {
    const reader = new EventStreamReader(servers)
    return new Promise((resolve) => reader.#connect(() => resolve(reader)))
  }

  private constructor(servers: readonly Endpoint[]) {
    this.#servers = servers
  }

  /**
   * Returns the received messages, for the audit.
   * @param mayRepeat omit duplicates. They are allowed after a partition, if the stream resumes with an event id from
   * the side whose log was replaced in the merge
   */
  notes(mayRepeat: boolean): ReceiverRecord {
    const seen = new Set<string>()
    const isFirst = (receipt: Receipt): boolean => seen.size < seen.add(keyOf(receipt)).size
    return { name: 'sse', received: mayRepeat ? this.#received.filter(isFirst) : this.#received }
  }

  leave(): void {
    this.#left.abort()
  }

  #connect(onId: () => void): void {
    const { signal } = this.#left
    if (signal.aborted) return
    const { hostname, port } = this.#servers[this.#attempts++ % this.#servers.length]!
    const headers = this.#lastId === undefined ? {} : { 'last-event-id': this.#lastId }
    const request = get({
      hostname,
      port,
      path: '/events',
      headers,
      signal,
      agent: false,
      timeout: silenceLimitMs,
    })
    request.on('timeout', () => request.destroy())
    request.on('error', () => undefined)
    request.on('close', () => setTimeout(() => this.#connect(onId), retryMs).unref())
    request.on('response', (response) => {
      const parser = createParser({
        onId: (id) => {
          this.#lastId = id
          onId()
        },
        onEvent: (message) => this.#receive(message),
      })
      response.setEncoding('utf8').on('error', () => undefined)
      response.on('data', (text: string) => {
        if (!request.destroyed) parser.feed(text)
      })
    })
  }

  #receive({ event, data }: EventSourceMessage): void {
    if (event !== undefined) return
    const { activity } = JSON.parse(data) as { activity: { from: string; number: number } }
    this.#received.push({ publisher: activity.from, number: activity.number, atMs: performance.now() })
  }
}
