/**
 * Checks history reads:
 * - A page holds only published, permitted and unpurged messages, each once and in order.
 * - A page that reports no gap has every message that retention must keep.
 * - A flood on other topics does not evict the newest messages of a low-traffic topic.
 * - After the faults have ended, all servers agree.
 */
import type { Inspection, ServerEvent } from '@jwp/server/core'
import { secretTopic } from '../faults/history-fault.js'
import type { Observer } from '../observers.js'
import { quietTopic } from '../plan/with-history.js'
import type { ClientProcess } from '../processes/client-process.js'
import type { HistoryReader, Page, Walk } from '../processes/history-reader.js'
import { isRoom } from '../processes/room-client.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker, isOneHistory } from './checker.js'
import { HistoryAgreement } from './history-agreement.js'
import { HistoryGaps } from './history-gaps.js'
import { beyondCounts, HistoryRemoval } from './history-removal.js'
import { HistoryUnion } from './history-union.js'
import { limitsFrom, mayExceedBytes, purgedUpTo } from './kept-messages.js'
import { entryKey, type ShadowLog } from './log-shadow.js'
import { keysOf, nameOf, spansOf } from './page-spans.js'
import { jsonOf } from './read-bytes.js'
import { matchesTopic } from './topic-matching.js'

/**
 * How many of the low-traffic topic's newest messages must survive a flood on other topics. That many fit into one
 * topic's share of the smallest simulated log.
 */
const quietCount = 3
/** A server first measures its disk at its first tick. */
const firstMeasuredMs = 100

export class HistoryPages extends Checker implements Observer {
  readonly watchesTopics = true
  readonly #publishedMs = new Map<string, number>()
  readonly #ends = new Map<object, number>()
  #hasSnapshot = false
  /**
   * Whether any server has received a snapshot. That pauses the expiry of its history, even if the history is complete.
   */
  #hasPausedExpiry = false
  #hasStartedShort = false
  /**
   * The other history checkers are created here, so that the playground's browser bundle omits them all by omitting
   * this class.
   */
  readonly #agreement = new HistoryAgreement(this.run)
  readonly #union = new HistoryUnion(this.run)
  readonly #removal = new HistoryRemoval(this.run)
  readonly #gaps = new HistoryGaps(this.run)
  /**
   * The numbers of checked cases:
   * - `due`: messages that a page had to contain;
   * - `stored`: those of `due` that the log had already dropped;
   * - `quiet`: messages of the low-traffic topic that had to survive;
   * - `compared`: messages that a page had to contain because another server returned them;
   * - `united`: messages that only the losing side of a partition had;
   * - `gaps`: gaps that pages reported;
   * - `excluded`: limits and purges that had to remove a message.
   */
  readonly judged = { due: 0, stored: 0, quiet: 0, compared: 0, united: 0, gaps: 0, excluded: 0 }

  /** No server has ever lacked a range of the history. */
  get isIntact(): boolean {
    return this.#isUndamaged && !this.#hasSnapshot && !this.#hasFullDisk
  }

  /**
   * Whether a disk ran full, or a server started below its minimum of free space, so that its history could not grow.
   */
  get #hasFullDisk(): boolean {
    return (
      this.#hasStartedShort ||
      this.world.plan.faults.some((fault) => fault.kind === 'dip' && fault.freeBytes === 0)
    )
  }

  get #isUndamaged(): boolean {
    return isOneHistory(this.run) && !this.world.plan.faults.some(({ kind }) => kind === 'damage')
  }

  clientPublished(client: ClientProcess, n: number): void {
    if (this.world.historyReader === undefined || client.publisher === undefined) return
    this.#publishedMs.set(entryKey(client.publisher, n), this.world.queue.nowMs)
    this.#union.published(client, n)
  }

  serverStarted({ options }: ServerProcess): void {
    const look = (): void => {
      if ((options.disk?.history.freeBytes ?? Infinity) < Infinity) this.#hasStartedShort = true
    }
    look()
    if (this.world.plan.readsHistory === true) this.world.queue.after(firstMeasuredMs, look)
  }

  serverReports({ id }: ServerProcess, event: ServerEvent): void {
    if (event.event === 'messages-lost' && event.cause === 'disk-low' && !this.#hasFullDisk)
      this.accuse('a dip in disk space evicts nothing', `${id} dropped ${event.count} of ${event.of}`)
  }

  serverGetsSnapshot(): void {
    this.#hasPausedExpiry = true
  }

  serverTurnEnded(server: ServerProcess, { base, lastIndex }: Inspection): void {
    const holder = server.options.disk ?? server
    if (base > (this.#ends.get(holder) ?? 0)) this.#hasSnapshot = true
    this.#ends.set(holder, lastIndex)
  }

  judge(log: ShadowLog): void {
    const reader = this.world.historyReader
    if (reader === undefined) return
    for (const walk of reader.walks) {
      // A merge gives messages new timestamps, so a paged read that runs during a merge may return them twice.
      const isStable = walk.isSettled || isOneHistory(this.run)
      for (const page of walk.pages) this.#judgePage(walk, page, isStable ? log : undefined)
      if (isStable) this.#judgeWalk(walk, log)
    }
    this.#judgeAgreement(reader, log)
    const settled = reader.walks.filter(({ isSettled }) => isSettled)
    this.judged.compared = this.#agreement.judge(
      settled,
      this.#publishedMs,
      (key, topic) =>
        this.#mayExceedBytes(log.entries, key, topic) || this.#removal.mayReappear(log.entries, key, topic),
      (key, topic) => beyondCounts(log.entries, topic).has(key),
    )
    this.judged.excluded = this.#removal.judge(settled, log, this.#hasSnapshot || this.#hasPausedExpiry)
    this.#removal.judgeExpired(reader.walks, log)
    this.judged.united = this.#union.judge(reader, log)
    if (this.#isUndamaged) this.judged.gaps = this.#gaps.judge(reader.walks, log, this.#publishedMs)
  }

  #judgePage({ filter }: Walk, { server, applied, messages }: Page, log: ShadowLog | undefined): void {
    const rules = log?.entries.slice(0, applied).filter(({ isActivity }) => !isActivity) ?? []
    const isHidden = rules.some(
      ({ kind, body }) => kind === 'access' && (jsonOf(body) as { filter: string }).filter === secretTopic,
    )
    for (const { publisher, n, epoch, index, timestamp, topic } of messages) {
      const key = entryKey(publisher!, n!)
      const what = `${server.id} returned ${key} of ${topic} for ${filter}`
      const entry = this.run.shadow.writtenAt(epoch!, index!)
      if (
        entry?.key !== key ||
        entry.timestamp !== timestamp ||
        entry.topic !== topic ||
        !matchesTopic(filter, topic)
      )
        this.accuse('history holds what was published', what)
      else if (isHidden && topic === secretTopic) this.accuse('ACLs are enforced on history', what)
      else if (timestamp <= purgedUpTo(rules, topic!)) this.accuse('purged messages are gone', what)
    }
  }

  #judgeWalk(walk: Walk, log: ShadowLog): void {
    const { filter, isBackward, isSettled, pages, at } = walk
    const name = nameOf(walk)
    const times = (isBackward ? pages.toReversed() : pages).flatMap(({ messages }) =>
      messages.map(({ timestamp }) => timestamp!),
    )
    if (times.some((time, k) => time < (times[k - 1] ?? 0)))
      this.accuse('history is in timestamp order', name)
    const had = new Set<string>()
    for (const key of keysOf(pages)) {
      if (had.has(key) && !this.run.shadow.loggedAgain.has(key))
        this.accuse('history has each message once', `${name} at ${at?.id ?? 'several servers'}: ${key}`)
      had.add(key)
    }
    if (isSettled && pages.at(-1)?.end.more !== false)
      this.accuse('history is readable after healing', `${name} at ${at?.id ?? 'several servers'}`)
    for (const { page, low, high } of spansOf(walk)) {
      const { server, end, atMs } = page
      if (end.gap !== undefined) continue
      for (const [k, { key, topic, timestamp }] of log.entries
        .slice(0, pages[isBackward ? 0 : pages.indexOf(page)]!.applied)
        .entries()) {
        if (timestamp <= low || timestamp >= high || !matchesTopic(filter, topic)) continue
        if (!had.has(key) && !this.#isKept(log, k + 1, atMs)) continue
        this.judged.due++
        if (k < log.dropped) this.judged.stored++
        if (!had.has(key))
          return this.accuse(
            'history is never silently short',
            `${name} at ${server.id} lacks ${key} of ${topic} at ${k + 1}`,
          )
      }
    }
  }

  #isKept({ entries }: ShadowLog, index: number, atMs: number): boolean {
    const { key, topic = '', timestamp } = entries[index - 1]!
    // If the log has ever diverged, consider the policies and purges of all its branches. An abandoned one may have
    // removed more than the final log shows.
    const since = isOneHistory(this.run) ? index : 0
    const changes = since > 0 ? entries : this.run.shadow.policyChanges
    if (topic === secretTopic || isRoom(topic) || timestamp <= purgedUpTo(changes, topic)) return false
    const { ageMs, messages } = limitsFrom(changes, since, topic, this.world.plan.limits!.retentionMs!)
    if (atMs - (this.#publishedMs.get(key) ?? 0) >= ageMs) return false
    if (this.#mayExceedBytes(entries, key, topic)) return false
    if (messages === Infinity) return true
    return since > 0 && entries.slice(index).filter((entry) => entry.topic === topic).length < messages
  }

  /**
   * Whether a policy's byte limit may have evicted this message. If the log has forked, any byte limit may have, since
   * the other side may have held messages that the final log lacks.
   */
  #mayExceedBytes(entries: ShadowLog['entries'], key: string, topic: string): boolean {
    const newer = isOneHistory(this.run)
      ? entries.slice(entries.findIndex((it) => it.key === key))
      : 'unknown'
    return mayExceedBytes(this.run.shadow.policyChanges, topic, newer)
  }

  #judgeAgreement(reader: HistoryReader, log: ShadowLog): void {
    const { walks, retained } = reader
    const servers = reader.serving()
    const agree = (what: string, of: (server: ServerProcess) => unknown): void => {
      const views = servers.map((server) => JSON.stringify(of(server) ?? `no answer from ${server.id}`))
      if (new Set(views).size > 1) this.accuse(`all servers agree on ${what}`, views.join(' '))
    }
    agree('policies', ({ core }) => core.inspect().retention().policies)
    agree('retained messages', (server) => retained.get(server))
    const quietAt = (server: ServerProcess): string[] =>
      keysOf(walks.find(({ at, filter }) => at === server && filter === quietTopic)?.pages ?? [])
    if (this.world.plan.limits!.retentionMs! < this.world.elapsedMs || !this.isIntact) return
    const newest = log.entries.filter(({ topic }) => topic === quietTopic).slice(-quietCount)
    for (const server of servers)
      for (const { key } of newest) {
        this.judged.quiet++
        if (!quietAt(server).includes(key))
          this.accuse('a flood does not evict a quiet topic', `${server.id} lacks ${key}`)
      }
  }
}
