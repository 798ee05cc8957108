/** `jwp trace`: streams this server's trace as JSON lines until the reader disconnects. */
import type { ServerResponse } from 'node:http'
import { whyNoRuleFilter } from '@jwp/protocol'
import type { ServerEffectOf, ServerInput, TraceWish } from '@jwp/server/core'
import { liveStreamHeaders } from '@jwp/transport'
import { refuse, type OperatorRoute } from './operator-api.js'

const maxTraces = 8
const maxPerSecond = 50
/** A reader with this many unread bytes gets nothing until it catches up. */
const maxUnreadBytes = 1_048_576
/**
 * The maximum duration of a trace, in milliseconds, in case the operator's machine vanishes. `jwp trace` reconnects
 * when the response ends.
 */
const longestMs = 600_000

export class TraceRoute implements OperatorRoute {
  readonly path = '/trace'
  readonly parameters = ['filter', 'rate', 'activities']
  readonly #readers = new Map<number, ServerResponse>()
  #count = 0

  constructor(private readonly handle: (input: ServerInput) => void) {}

  /** GET `/trace?filter=team/%23&rate=5&activities`, all of them optional. */
  readonly stream = (query: URLSearchParams, response: ServerResponse): void => {
    const request = traceRequestFrom(query)
    if (typeof request === 'string') return refuse(response, 400, request)
    if (this.#readers.size >= maxTraces)
      return refuse(response, 503, `${maxTraces} traces are already running on this server`)
    response.writeHead(200, {
      'content-type': 'application/x-ndjson',
      ...liveStreamHeaders,
      'x-content-type-options': 'nosniff',
    })
    const trace = ++this.#count
    this.#readers.set(trace, response)
    const timer = setTimeout(() => response.end(), longestMs).unref()
    response.once('close', () => {
      clearTimeout(timer)
      this.#readers.delete(trace)
      this.handle({ type: 'end-trace', trace })
    })
    this.handle({ type: 'trace', trace, wish: request })
  }

  close(): void {
    for (const response of this.#readers.values()) response.end()
  }

  traced({ trace, word }: ServerEffectOf<'traced'>): void {
    const response = this.#readers.get(trace)
    if (response === undefined || response.writableLength > maxUnreadBytes) return
    response.write(`${JSON.stringify(word)}\n`)
  }
}

/** @returns the trace request, or an error message */
function traceRequestFrom(query: URLSearchParams): TraceWish | string {
  const filter = query.get('filter') ?? undefined
  const whyNot = filter === undefined ? undefined : whyNoRuleFilter(filter)
  if (whyNot !== undefined) return whyNot
  const perSecond = Number(query.get('rate') ?? 5)
  return perSecond > 0 && perSecond <= maxPerSecond
    ? { filter, perSecond, withActivities: query.has('activities') }
    : `rate must be a number of messages per second, up to ${maxPerSecond}`
}
