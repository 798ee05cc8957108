/** `jwp trace`: traces messages at all servers at once, and prints each when its path is known. */
import { setMaxListeners } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { visibleJson, visibleText, type ServerId } from '@jwp/protocol'
import { steadyUnixMs } from '@jwp/lines'
import type { Passage, TraceWord } from '@jwp/server/internal'
import type { TargetOptions } from '../../shared/access/ask-as-operator.js'
import { readJsonLines } from '../../shared/access/json-lines.js'
import { operatorStream } from '../../shared/access/operator-answer.js'
import { checkCount, endRequests } from '../../shared/run/end-request.js'
import { keepDrawing } from '../../shared/terminal/keep-drawing.js'
import { paletteFor } from '../../shared/terminal/palette.js'
import { LoadWalk, type Load, type LoadPoll } from '../top/load-walk.js'
import { drawMessage } from './draw-message.js'
import { Timelines } from './timelines.js'
import { tracedMessage, type TracedMessage } from './traced-message.js'
import { ClockOffsets } from './clock-offsets.js'

export interface TraceSettings extends TargetOptions {
  /** The topic filter, or undefined to trace all messages. */
  readonly filter: string | undefined
  /** Maximum number of messages traced per second. */
  readonly rate: number
  readonly bodies: boolean
  /** Exit after this many messages. */
  readonly count: number | undefined
  readonly json: boolean
}

/** How often to poll for servers that have joined, and to re-estimate clock offsets. */
const lookEveryMs = 1_000
/** Number of polls before tracing starts. Each narrows the estimate of a server's clock offset. */
const initialPolls = 5
const printEveryMs = 50
/** Clock offsets of this size or more are reported to the user. */
const reportedOffsetMs = 5

/** @throws CliFailure if no server is reachable, or one refuses to trace */
export async function runTrace(settings: TraceSettings): Promise<void> {
  const tracer = new Tracer(settings)
  const requests = endRequests()
  try {
    await Promise.race([requests.first, tracer.begin().then(() => tracer.done)])
  } finally {
    tracer.end()
    requests.ignore()
  }
  checkCount(requests.received, tracer.printed, settings.count ?? Infinity)
}

class Tracer {
  readonly #settings: TraceSettings
  readonly #path: string
  readonly #walk: LoadWalk
  readonly #clockOffsets = new ClockOffsets()
  readonly #timelines = new Timelines()
  readonly #followed = new Set<ServerId>()
  readonly #ending = new AbortController()
  #printing: NodeJS.Timeout | undefined
  #looking: NodeJS.Timeout | undefined
  printed = 0
  #finish!: () => void
  #fail!: (failure: unknown) => void
  readonly done = new Promise<void>((resolve, reject) => {
    this.#finish = resolve
    this.#fail = reject
  })

  constructor(settings: TraceSettings) {
    const { filter, rate, bodies } = settings
    this.#settings = settings
    // Each server's request adds an abort listener.
    setMaxListeners(0, this.#ending.signal)
    const query = new URLSearchParams({ rate: String(rate), ...(filter !== undefined && { filter }) })
    if (bodies) query.set('activities', '')
    this.#path = `/trace?${query.toString()}`
    this.#walk = new LoadWalk(settings, 'jwp trace -rh <host> -rp <port>')
  }

  async begin(): Promise<void> {
    let look = await this.#walk.first()
    for (let k = 1; k < initialPolls; k++) {
      this.#compare(look)
      await sleep(2)
      look = await this.#walk.look()
    }
    this.#compare(look)
    await Promise.all([...look.loads.values()].map((load) => this.#follow(load)))
    this.#reportClockOffsets(look)
    if (process.stdout.isTTY && !this.#settings.json)
      printNote(`tracing on ${this.#followed.size} servers; Ctrl-C to stop`)
    this.#printing = setInterval(() => this.#print(), printEveryMs)
    this.#looking = keepDrawing(
      lookEveryMs,
      () => this.#walk.look().catch(this.#fail),
      (next) => {
        if (next === undefined) return
        this.#compare(next)
        for (const load of next.loads.values())
          if (!this.#followed.has(load.status.id))
            this.#follow(load).catch((failure: Error) => printNote(failure.message))
      },
    )
  }

  end(): void {
    clearInterval(this.#printing)
    clearInterval(this.#looking)
    this.#ending.abort()
  }

  #compare({ loads }: LoadPoll): void {
    for (const { status, nowMs, askedMs, answeredMs } of loads.values())
      this.#clockOffsets.addSample(status.id, nowMs, askedMs, answeredMs)
  }

  #reportClockOffsets({ loads }: LoadPoll): void {
    for (const { status } of loads.values()) {
      const { aheadMs, uncertainMs } = this.#clockOffsets.of(status.id)
      if (Math.abs(aheadMs) < reportedOffsetMs) continue
      const direction = aheadMs > 0 ? 'ahead of' : 'behind'
      printNote(
        `the clock of ${visibleText(status.name)} is ${Math.abs(aheadMs).toFixed(1)} ms ${direction} ours: times are corrected to within ${uncertainMs.toFixed(1)} ms`,
      )
    }
  }

  async #follow({ status: { id, name }, place }: Load): Promise<void> {
    this.#followed.add(id)
    const lost = (): void => {
      this.#followed.delete(id)
      this.#timelines.removeServer(id)
    }
    try {
      const feed = await operatorStream(place, this.#path, 'jwp trace', { signal: this.#ending.signal })
      // Disable the timeout, because the feed is silent while no message matches.
      feed.setTimeout(0)
      void readJsonLines<TraceWord>(feed, (event) => this.#handle(id, name, event)).then(lost)
    } catch (error) {
      lost()
      throw error
    }
  }

  #handle(id: ServerId, name: string, event: TraceWord): void {
    if (event.says === 'begins') return this.#timelines.addServer({ id, name, from: event.from })
    const late = this.#timelines.addReport(
      id,
      toLocalClock(event, this.#clockOffsets.of(id).aheadMs),
      steadyUnixMs(),
    )
    if (late !== undefined && !this.#settings.json)
      printNote(`index ${late.passage.index}: late report from ${visibleText(name)}`)
  }

  #print(): void {
    for (const timeline of this.#timelines.take(steadyUnixMs())) {
      if (this.printed === this.#settings.count) return
      const message = tracedMessage(timeline)
      process.stdout.write(`${this.#linesOf(message).join('\n')}\n`)
      if (++this.printed === this.#settings.count) this.#finish()
    }
  }

  #linesOf(message: TracedMessage): string[] {
    if (this.#settings.json) return [visibleJson(JSON.stringify(message))]
    const { stdout } = process
    const columns = stdout.isTTY ? stdout.columns || 80 : 120
    return [...drawMessage(message, columns, paletteFor(stdout, process.env)), '']
  }
}

function toLocalClock(passage: Passage, aheadMs: number): Passage {
  const { arrived, loggedMs, committedMs, deliveredMs } = passage
  const ours = (atMs: number): number => atMs - aheadMs
  return {
    ...passage,
    arrived: arrived && { ...arrived, atMs: ours(arrived.atMs) },
    loggedMs: ours(loggedMs),
    committedMs: committedMs === undefined ? undefined : ours(committedMs),
    deliveredMs: deliveredMs === undefined ? undefined : ours(deliveredMs),
  }
}

function printNote(info: string): void {
  process.stderr.write(`${info}\n`)
}
