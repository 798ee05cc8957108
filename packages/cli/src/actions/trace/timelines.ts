/**
 * Combines the servers' trace reports into one timeline per message. A timeline is complete when all servers have
 * reported, or after a timeout.
 */
import type { Passage } from '@jwp/server/internal'
import type { ServerId } from '@jwp/protocol'

/** Timeout from a message's first report. Servers that have not reported by then are listed as missing. */
const reportTimeoutMs = 3_000
/** Maximum number of incomplete timelines. */
const mostOpen = 1_000
/** Number of completed timelines to remember, in order to recognise late reports. */
const mostRemembered = 1_000

export interface TracingServer {
  readonly id: ServerId
  readonly name: string
  /** The timestamp from which this server traces messages. */
  readonly from: number
}

export interface ServerReport {
  readonly server: string
  /** The server's report, with its times converted to the local clock. */
  readonly passage: Passage
}

export interface Timeline {
  readonly reports: readonly ServerReport[]
  /** Tracing servers that did not report this message. */
  readonly missing: readonly string[]
}

interface Open {
  readonly reports: Map<ServerId, ServerReport>
  readonly expected: ReadonlyMap<ServerId, string>
  readonly untilMs: number
}

export class Timelines {
  readonly #servers = new Map<ServerId, TracingServer>()
  readonly #open = new Map<string, Open>()
  readonly #done = new Set<string>()

  addServer(source: TracingServer): void {
    this.#servers.set(source.id, source)
  }

  /** Stops waiting for a disconnected server. Its earlier reports are kept. */
  removeServer(server: ServerId): void {
    this.#servers.delete(server)
  }

  /**
   * Adds a server's report.
   * @returns the report if it arrived after its timeline was complete
   */
  addReport(server: ServerId, passage: Passage, nowMs: number): ServerReport | undefined {
    const source = this.#servers.get(server)
    if (source === undefined) return undefined
    const report = { server: source.name, passage }
    const key = `${passage.index} ${passage.epoch}`
    if (this.#done.has(key)) return report
    let open = this.#open.get(key)
    if (open === undefined) {
      // Skip messages from before a server began tracing, because their timelines would be incomplete.
      const following = [...this.#servers.values()]
      if (following.some(({ from }) => passage.timestamp < from)) return undefined
      const expected = new Map(following.map(({ id, name }) => [id, name]))
      open = { reports: new Map(), expected, untilMs: nowMs + reportTimeoutMs }
      this.#open.set(key, open)
    }
    open.reports.set(server, report)
    return undefined
  }

  /** Removes and returns the complete timelines, in log order. */
  take(nowMs: number): Timeline[] {
    const done: Timeline[] = []
    for (const [key, { reports, expected, untilMs }] of this.#open) {
      const missing = [...expected].filter(([id]) => !reports.has(id))
      const isWaitedFor = missing.some(([id]) => this.#servers.has(id))
      if (isWaitedFor && nowMs < untilMs && this.#open.size <= mostOpen) continue
      this.#open.delete(key)
      this.#done.add(key)
      done.push({ reports: [...reports.values()], missing: missing.map(([, name]) => name) })
    }
    for (const key of this.#done) {
      if (this.#done.size <= mostRemembered) break
      this.#done.delete(key)
    }
    return done.sort((a, b) => a.reports[0]!.passage.index - b.reports[0]!.passage.index)
  }
}
