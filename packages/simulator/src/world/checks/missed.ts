/**
 * Records which messages each reported gap covered, according to the reporting server's log. Clients may miss only
 * those messages, and a gap may cover no entry that is still retained.
 */
import type { ClientId, LinePosition, LogIndex, ServerCommand } from '@jwp/protocol'
import type { Observer } from '../observers.js'
import type { ClientProcess } from '../processes/client-process.js'
import { isRoom } from '../processes/room-client.js'
import type { ServerProcess } from '../processes/server-process.js'
import { RoomRules } from './room-rules.js'
import { Checker } from './checker.js'
import { entryKey, skippedKeys } from './log-shadow.js'
import { matchesTopic } from './topic-matching.js'

interface ReportedGap {
  readonly server: ServerProcess
  readonly host: string
  readonly from: LogIndex
  readonly to: LogIndex
  /** The number of missed messages that the server reported to the client. */
  readonly missed: number
  keys: readonly string[]
}

export const expiredWithGap = 'the message had outlived the retention, and the subscriber got a gap'

/** This observer must come after `LogShadow` in the list of observers. */
export class Missed extends Checker implements Observer {
  /** Gaps that a server has sent and their client has not received yet. */
  #inFlight: ReportedGap[] = []
  /**
   * Gaps sent in the server's current turn. They are checked at its end, when the checker's copy of the log is up to
   * date.
   */
  #fresh: ReportedGap[] = []
  /** Hosts of named users, which may have a backlog from a lost session or an earlier client process. */
  readonly #named = new Set<string>()
  /** For each client, the keys of the entries in the log ranges that it was told it had missed. */
  readonly #reported = new Map<ClientProcess, Set<string>>()
  readonly #oversized = new Map<ClientProcess, Set<string>>()
  /** By client host, the keys of the entries that servers reported as missed, whether or not the report arrived. */
  readonly #sent = new Map<string, Set<string>>()
  /** The number of gaps that clients have received. */
  count = 0

  /** Whether the client knows that it will not get this message. */
  has(client: ClientProcess, key: string): boolean {
    return this.excuse(client, key) !== undefined
  }

  excuse(client: ClientProcess, key: string): string | undefined {
    if (this.wasTold(client, key)) return expiredWithGap
    return this.#oversized.get(client)?.has(key) === true
      ? "the message exceeded the subscriber's line limit"
      : undefined
  }

  /** Whether this message had expired, and was in a gap that a server sent to this host. */
  wasSentTo(host: string, key: string): boolean {
    return this.#sent.get(host)?.has(key) === true
  }

  /** Whether a server has told the client that this message has expired. */
  wasTold(client: ClientProcess, key: string): boolean {
    return this.#reported.get(client)?.has(key) === true
  }

  serverTells(server: ServerProcess, client: ClientId, command: ServerCommand): void {
    if (
      command.command === 'LOGIN_SUCCESS' &&
      (command.username ?? server.usernameOf(client)) !== 'anonymous'
    )
      this.#named.add(server.peerOfClient(client))
    if (command.command !== 'GAP') return
    const { from, to, missed } = command
    // This gap only skips messages published while the user was offline. `Backlog` checks those.
    if (
      missed === 0 &&
      to >= server.core.status().log.first &&
      this.#mayHaveBeenAway(server.peerOfClient(client))
    )
      return
    const kept = server.core.status().log.first
    const isSkip = from === to && server.core.inspect().entryAt(to)?.kind === 'skip'
    if (from > to || (to >= kept && !isSkip))
      this.accuse(
        'a gap covers only expired entries',
        `${server.id} tells of ${from} to ${to}, but keeps ${kept}`,
      )
    this.#fresh.push({ server, host: server.peerOfClient(client), from, to, missed, keys: [] })
  }

  serverTurnEnded(server: ServerProcess): void {
    if (this.#fresh.length === 0) return
    for (const gap of this.#fresh) {
      const log = this.run.shadow.of(server)
      const entries = log.entries.slice(gap.from - 1, gap.to)
      const count = entries.filter((entry) => entry.isActivity).length
      // Check the gap's count of missed messages. It need not include those published while the user was offline, or
      // those that the ACLs deny at the time of reading. A gap with a `skip` entry is not checked, since that entry
      // stands for lost messages that another server counted.
      const rules = new RoomRules(log)
      const { applied, first } = server.core.status().log
      // The server need not count a message that is denied by the current ACLs, by those at the message's own index, or
      // by the oldest ones that it still knows.
      const isDenied = (topic: string, index: number): boolean =>
        [applied, first - 1, index].some((at) => rules.isForbidden(topic, at))
      const least = this.#mayHaveBeenAway(gap.host)
        ? 0
        : entries.filter(
            ({ isActivity, topic }, k) =>
              isActivity &&
              this.#subscribesTo(gap.host, topic) &&
              (topic === undefined || !isDenied(topic, gap.from + k)),
          ).length
      const isWrong = gap.missed > count || gap.missed < least
      if (entries.every((entry) => entry.skips.length === 0) && isWrong)
        this.accuse(
          'a gap tells how much it held',
          `${server.id} tells of ${gap.missed} in ${gap.from} to ${gap.to}, there were ${count}, ${least} for its client`,
        )
      gap.keys = entries.flatMap((entry, k) => [entry.key, ...skippedKeys(log, gap.from + k)])
      const sent = this.#sent.get(gap.host) ?? new Set<string>()
      this.#sent.set(gap.host, sent)
      for (const key of gap.keys) if (this.run.retention.hasExpired(key)) sent.add(key)
    }
    this.#inFlight.push(...this.#fresh)
    this.#fresh = []
  }

  clientMissed(client: ClientProcess, from: LogIndex, to: LogIndex): void {
    this.count++
    const at = this.#inFlight.findIndex(
      (gap) => gap.host === client.host && gap.from === from && gap.to === to,
    )
    if (at < 0) {
      this.accuse(
        'a gap covers only expired entries',
        `${client.host} heard of ${from} to ${to}, which no server said`,
      )
      return
    }
    const told = this.#reported.get(client) ?? new Set<string>()
    this.#reported.set(client, told)
    for (const key of this.#inFlight[at]!.keys) told.add(key)
    // Sockets deliver in order, so earlier gaps for this client will never arrive.
    this.#inFlight = this.#inFlight.filter((gap, k) => k > at || gap.host !== client.host)
  }

  /**
   * Records a message that exceeded the client's line limit. A separate checker verifies that the client reports it.
   */
  clientCannotTake(client: ClientProcess, { publisher, n }: LinePosition): void {
    const untakeable = this.#oversized.get(client) ?? new Set<string>()
    this.#oversized.set(client, untakeable)
    untakeable.add(entryKey(publisher, n))
  }

  /**
   * Whether the client on this host certainly subscribes to the topic, so that a gap must count its messages. False if
   * the client changes its filters during the run, since the server's view of them may lag.
   */
  #subscribesTo(host: string, topic: string | undefined): boolean {
    const { clients, topicClients, roomClients, plan } = this.world
    if (roomClients.some(({ options }) => options.name === host)) return isRoom(topic)
    if (topic === undefined) return [...clients, ...topicClients].some((client) => client.host === host)
    const topics = plan.clients.find(({ name }) => name === host)?.topics
    return topics?.changes.length === 0 && topics.subscribe.some((filter) => matchesTopic(filter, topic))
  }

  /**
   * Whether the client on this host may have a backlog. The host is `?` if the connection has already closed, so that
   * the client cannot be identified.
   */
  #mayHaveBeenAway(host: string): boolean {
    return host === '?' || this.#named.has(host)
  }
}
