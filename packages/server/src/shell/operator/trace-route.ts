/** What `jwp trace` gets of each server: lines of JSON, as long as it stays. */
import type { ServerResponse } from 'node:http'
import { whyNoRuleFilter } from '@jwp/protocol'
import type { ServerEffectOf, ServerInput, TraceWish } from '@jwp/server/core'
import { liveStreamHeaders } from '@jwp/transport'
import { refuse, type OperatorRoute } from './operator-door.js'

const mostTraces = 8
const mostPerSecond = 50
/** Who has not read so much gets nothing more until it has. */
const mostUnreadBytes = 1_048_576
/**
 * Whatever becomes of an operator's machine, no trace is left on for longer, in milliseconds. The command asks again when
 * its answer ends.
 */
const longestMs = 600_000

export class TraceRoute implements OperatorRoute {
  readonly path = '/trace'
  readonly #handle: (input: ServerInput) => void
  readonly #readers = new Map<number, ServerResponse>()
  #count = 0

  constructor(handle: (input: ServerInput) => void) {
    this.#handle = handle
  }

  /** GET `/trace?filter=team/%23&rate=5&activities`, all of them optional. */
  readonly stream = (query: URLSearchParams, response: ServerResponse): void => {
    const wish = wishFrom(query)
    if (typeof wish === 'string') return refuse(response, 400, wish)
    if (this.#readers.size >= mostTraces)
      return refuse(response, 503, `${mostTraces} traces are already running on this server`)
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
      this.#handle({ type: 'end-trace', trace })
    })
    this.#handle({ type: 'trace', trace, wish })
  }

  close(): void {
    for (const response of this.#readers.values()) response.end()
  }

  traced({ trace, word }: ServerEffectOf<'traced'>): void {
    const response = this.#readers.get(trace)
    if (response === undefined || response.writableLength > mostUnreadBytes) return
    response.write(`${JSON.stringify(word)}\n`)
  }
}

/** A text: what is wrong with it. */
function wishFrom(query: URLSearchParams): TraceWish | string {
  const filter = query.get('filter') ?? undefined
  const whyNot = filter === undefined ? undefined : whyNoRuleFilter(filter)
  if (whyNot !== undefined) return whyNot
  const perSecond = Number(query.get('rate') ?? 5)
  return perSecond > 0 && perSecond <= mostPerSecond
    ? { filter, perSecond, withActivities: query.has('activities') }
    : `rate must be a number of messages per second, up to ${mostPerSecond}`
}
