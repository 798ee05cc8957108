/**
 * Decides which messages a backlog may lack. The subscriber must have been told of a loss that covers the message, and
 * at that moment the message must have been beyond a limit of docs/operate/storage.md, according to the plan.
 */
import type { ClientId, LogIndex, ServerCommand } from '@jwp/protocol'
import { isDisturbed } from '../faults/disturbances.js'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'
import { isVisit, visitorOf } from './is-visit.js'
import { entryOverheadBytes } from './log-retention.js'

/** An upper bound for what a message adds to its size in the history, where it may fill a chunk of its own. */
const storedOverheadBytes = entryOverheadBytes + 128
/** The share of `--retention-bytes` that a backlog without a durable subscription keeps per topic. */
export const topicShare = 1 / 16
/** The share of `--history-bytes` that pending messages can use. */
const pendingShare = 3 / 4

interface Report {
  readonly visitor: string
  readonly from: LogIndex
  readonly to: LogIndex
}

/** Must come after `LogRetention` in the list of observers. */
export class BacklogLosses extends Checker implements Observer {
  /** Loss reports sent in the server's current turn, which the checker's copy of the log does not cover yet. */
  #reports: Report[] = []
  /**
   * For each subscriber and message reported as lost: why the loss is permitted, or undefined if no limit was exceeded.
   */
  readonly #reported = new Map<string, string | undefined>()
  /**
   * By server host: the index of the newest snapshot that it received. It must copy the history up to there from other
   * servers.
   */
  readonly #snapshots = new Map<string, LogIndex>()

  serverGetsSnapshot({ host }: ServerProcess, index: LogIndex): void {
    this.#snapshots.set(host, Math.max(index, this.#snapshots.get(host) ?? 0))
  }

  serverTells(server: ServerProcess, client: ClientId, command: ServerCommand): void {
    const range = lostRangeOf(command)
    const host = server.peerOfClient(client)
    if (range !== undefined && isVisit(host)) this.#reports.push({ visitor: visitorOf(host), ...range })
  }

  serverTurnEnded(server: ServerProcess): void {
    if (this.#reports.length === 0) return
    for (const report of this.#reports) this.#assess(server, report)
    this.#reports = []
  }

  /** Whether the message had left the log, and the subscriber was told that it is lost. */
  wasReported(visitor: string, key: string): boolean {
    return this.#reported.has(`${visitor} ${key}`)
  }

  excuse(visitor: string, key: string): string | undefined {
    return this.#reported.get(`${visitor} ${key}`)
  }

  #assess(server: ServerProcess, { visitor, from, to }: Report): void {
    const { retention, shadow } = this.run
    const { entries, dropped } = shadow.of(server)
    const {
      backlogMs,
      backlogBytes,
      historyBytes = Infinity,
      retentionMs,
      retentionBytes,
    } = server.options.limits
    const storedBytes = entries
      .slice(0, dropped)
      .reduce((sum, { body }) => sum + body.length + storedOverheadBytes, 0)
    const bytesByTopic = new Map<string | undefined, number>()
    for (let index = entries.length; index >= from; index--) {
      const { key, topic, body, isActivity } = entries[index - 1]!
      if (!isActivity) continue
      const bytes = (bytesByTopic.get(topic) ?? 0) + body.length + storedOverheadBytes
      bytesByTopic.set(topic, bytes)
      if (index > to || !retention.hasExpired(key)) continue
      let excuse = this.excuse(visitor, key)
      if (retention.ageMs(key) > Math.max(backlogMs, retentionMs))
        excuse ??= 'the message was older than the backlog age'
      // `backlogBytes` applies only to durable subscriptions. The simulated users have no other subscriptions, so it
      // applies to every message with a topic.
      if (bytes > Math.max(retentionBytes * topicShare, topic === undefined ? 0 : backlogBytes))
        excuse ??= "newer messages had filled the topic's backlog quota"
      if (storedBytes > historyBytes * pendingShare) excuse ??= 'the history was full'
      this.#reported.set(`${visitor} ${key}`, excuse ?? this.#whyUnavailable(server, index))
    }
  }

  #whyUnavailable({ host, options }: ServerProcess, index: LogIndex): string | undefined {
    const { plan, servers, elapsedMs } = this.world
    if (plan.faults.some(({ kind, atMs }) => (kind === 'damage' || kind === 'dip') && atMs <= elapsedMs))
      return 'a disk was damaged or short of space'
    const mayLackSource =
      servers.some(({ isAlive }) => !isAlive) ||
      isDisturbed(plan.faults, elapsedMs - (options.timing.historyWaitMs ?? 0), elapsedMs)
    return index <= (this.#snapshots.get(host) ?? 0) && mayLackSource
      ? 'the server had to copy the message from servers that were down or cut off'
      : undefined
  }
}

/** The log range that a command reports as lost. Only a GAP gives the start, and plain clients do not get the end. */
function lostRangeOf(command: ServerCommand): Omit<Report, 'visitor'> | undefined {
  switch (command.command) {
    case 'GAP':
      return command.missed > 0 ? { from: command.from, to: command.to } : undefined
    case 'LOGIN_SUCCESS':
      return (command.missed ?? 0) > 0 ? { from: 1, to: command.at ?? Infinity } : undefined
    case 'SUBSCRIBED':
    case 'REPLAYED':
      return (command.missed ?? 0) > 0 ? { from: 1, to: Infinity } : undefined
    case 'INVALID_MESSAGE':
      return command.code === 'messages-missed' ? { from: 1, to: Infinity } : undefined
    default:
      return undefined
  }
}
