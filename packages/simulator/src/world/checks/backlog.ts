/**
 * Checks the backlogs of intermittently connected users against the final log, per device. With the offline policy
 * `missed`, a user gets everything published while the log shows it as connected, and no other message from before its
 * login. With `all`, it also gets what was published while it was offline. Confirmed messages are never redelivered.
 *
 * A message counts as received once the client has read it. Plain clients, which use no protocol extensions, cannot
 * confirm what they have read. If one is killed, the messages written to it in the last second return to its backlog.
 * That does not cover messages that a fault has delayed, or a client that logs out, so in those cases a message counts
 * as received once it is written to the socket.
 */
import type { DurableBody, ClientCommand, ClientId, ServerCommand } from '@jwp/protocol'
import { delayedByFault, isDisturbed } from '../faults/disturbances.js'
import type { Observer } from '../observers.js'
import type { ClientProcess } from '../processes/client-process.js'
import { LibraryClient } from '../processes/library-client.js'
import type { ServerProcess } from '../processes/server-process.js'
import type { Confirmation } from '../processes/library-client.js'
import type { User } from '../processes/user.js'
import { VisitClient } from '../processes/visit-client.js'
import { absentTooLong, type Absences } from './absences.js'
import type { BacklogLosses } from './backlog-losses.js'
import { Checker, type CheckedRun } from './checker.js'
import { excuseForSkipped, excuseOnEitherSide, type Fork } from './forks.js'
import { isVisit, visitorOf } from './is-visit.js'
import { positionsByKey, type ShadowLog } from './log-shadow.js'
import { PresenceModel, recipientOf, type ModelUser } from './presence-model.js'
import { matchesTopic } from './topic-matching.js'
import { asciiOf, jsonOf } from './read-bytes.js'

/** One login of a client process, and what the server delivered on that connection. */
interface LoginRecord {
  readonly server: ServerProcess
  readonly visit: string
  /** The connection's number, since a user may log in twice in one turn. Undefined if it closed within that turn. */
  readonly number: number | undefined
  readonly beganAtMs: number
  /**
   * Whether the client resumed a session. Delivery then continues from the log position that the client sent, not from
   * the one stored for the user.
   */
  readonly isResumed: boolean
  /** The server's applied index at the login. Messages up to it come from the backlog. */
  readonly appliedUpTo: number
  /** The messages written to the client, in order: their keys, or their texts for clients that get no positions. */
  readonly written: string[]
  /** The messages in `written` that a fault may have delayed, so that the client did not read them within a second. */
  readonly delayed: Set<string>
  /** The written messages that have a topic. `DurableDelivery` checks those. */
  readonly onTopics: Set<string>
}

type Cursors = NonNullable<Confirmation['cursors']>

/**
 * A client's report that it has handled some durable filters only up to an earlier log position than its other
 * messages.
 */
interface Hold {
  readonly visit: string
  readonly atMs: number
  /** The applied index of the client's server at its first login. A resumed session keeps its positions. */
  readonly appliedUpTo: number
  readonly cursors: Cursors
}

export class Backlog extends Checker implements Observer {
  readonly #open = new Map<ServerProcess, Map<ClientId, LoginRecord>>()
  readonly #logins: LoginRecord[] = []
  readonly #holds: Hold[] = []
  /** The number of messages checked that a backlog had to include. */
  judged = 0
  /** The number of delivered messages checked for having been published while the user was offline. */
  outsideBacklog = 0
  /** The number of devices that expired while offline. */
  forgotten = 0
  /** The number of confirmed deliveries checked for redelivery. */
  once = 0

  constructor(
    run: CheckedRun,
    private readonly losses: BacklogLosses,
    private readonly absences: Absences,
  ) {
    super(run)
  }

  serverTells(server: ServerProcess, client: ClientId, command: ServerCommand): void {
    const visit = server.peerOfClient(client)
    if (!isVisit(visit)) return
    if (command.command === 'LOGIN_SUCCESS') this.#began(server, client, visit)
  }

  clientSays({ host }: ClientProcess, command: ClientCommand): void {
    if (command.command !== 'DELIVERED' || command.cursors === undefined) return
    const connection = this.#logins.find(({ visit }) => visit === host)
    if (connection === undefined) return
    this.#holds.push({
      visit: host,
      atMs: this.world.queue.nowMs,
      appliedUpTo: connection.appliedUpTo,
      cursors: command.cursors.filter(([, at]) => at < command.index),
    })
  }

  serverDelivers(server: ServerProcess, client: ClientId, lines: readonly Uint8Array[]): void {
    const connection = this.#open.get(server)?.get(client)
    if (connection === undefined) return
    const { plan, elapsedMs } = this.world
    const isDelayed = isDisturbed(plan.faults, elapsedMs, elapsedMs + receivedWithinMs, [
      server.host,
      connection.visit,
    ])
    const text = lines.map((line) => asciiOf(line)).join('')
    for (const line of text.split('\n')) {
      if (line === '') continue
      const message = JSON.parse(line) as Extract<ServerCommand, { command: 'ACTIVITY_BROADCAST' }>
      if (message.command !== 'ACTIVITY_BROADCAST') continue
      const { publisher, n, activity, topic } = message
      const key = publisher === undefined ? textOf(activity) : `${publisher}:${n}`
      connection.written.push(key)
      if (isDelayed) connection.delayed.add(key)
      if (topic !== undefined) connection.onTopics.add(key)
    }
  }

  /** Call after the cluster has converged. */
  judge(log: ShadowLog): void {
    const { users, plan } = this.world
    if (users.length === 0) return
    const policy = plan.limits?.offline ?? 'missed'
    const model = new PresenceModel(log, log.entries.length)
    this.forgotten = model.forgettings
    const indexes = positionsByKey(log)
    const byText = new Map<string, string>()
    for (const { isActivity, key, body } of log.entries)
      if (isActivity) byText.set(textOf(activityOf(body)), key)
    for (const user of users) {
      const row = model.users.get(recipient(user))
      if (row === undefined || !user.visits.some((visit) => visit.isAlive)) continue
      if (policy !== 'none') this.#judgeBacklog(user, row, log, byText, policy)
      if (policy !== 'all') this.#judgeOutsideBacklog(user, model, indexes, byText, policy)
      this.#judgeOnce(user, model, log)
    }
  }

  #forksOf({ visits }: User): Fork[] {
    return this.run.forks.seenBy(...visits.map(({ host }) => host))
  }

  /**
   * Whether the user logged in at a server whose log had diverged, after that server had applied the message.
   * @param index the message's index in that diverged log
   */
  #precededLogin(index: number | undefined, visitor: string, { servers, toMs }: Fork): boolean {
    return (
      index !== undefined &&
      this.#logins.some(
        ({ visit, server, beganAtMs, appliedUpTo }) =>
          visitorOf(visit) === visitor &&
          servers.has(server) &&
          this.elapsedAt(beganAtMs) <= toMs &&
          index <= appliedUpTo,
      )
    )
  }

  #began(server: ServerProcess, client: ClientId, visit: string): void {
    const { applied, numberOf } = server.core.inspect()
    const isResumed = this.#hasSession(visit)
    const connection: LoginRecord = {
      server,
      visit,
      number: numberOf(client),
      beganAtMs: this.world.queue.nowMs,
      isResumed,
      appliedUpTo: applied,
      written: [],
      delayed: new Set(),
      onTopics: new Set(),
    }
    const open = this.#open.get(server) ?? new Map<ClientId, LoginRecord>()
    this.#open.set(server, open.set(client, connection))
    this.#logins.push(connection)
  }

  #receivedBy(user: User, byText: ReadonlyMap<string, string>): Set<string> {
    const received = user.visits.flatMap((visit) => [
      ...visit.had.map(({ key }) => key),
      ...(visit instanceof VisitClient ? visit.read : []),
    ])
    // Plain clients do not confirm deliveries, so a server assumes that they read each message within a second. Count a
    // written message as received if a fault may have delayed it for longer, or if the client logged out.
    const written = this.#logins
      .filter(({ visit }) => visitorOf(visit) === user.plan.name && !this.#confirmsDeliveries(user, visit))
      .flatMap((connection) =>
        hasNotLoggedOut(user, connection.visit) ? [...connection.delayed] : connection.written,
      )
    return new Set([...received, ...written].map((text) => byText.get(text) ?? text))
  }

  #judgeBacklog(
    user: User,
    { windows, since, reopened = [] }: ModelUser,
    log: ShadowLog,
    byText: ReadonlyMap<string, string>,
    policy: string,
  ): void {
    const name = user.plan.name
    const has = this.#receivedBy(user, byText)
    const forks = this.#forksOf(user)
    const counter = this.run.coverage.of('a returning user gets its backlog', 'messages')
    const forgottenUpTo = this.absences.mayBeForgotten(name, 0, this.world.elapsedMs) ? since : 0
    const excuse = (key: string, index: number): string | undefined => {
      if (index <= forgottenUpTo) return absentTooLong
      // A reported loss is also permitted if the log had diverged, since the side that did not know the user kept no
      // messages for it.
      if (this.losses.wasReported(name, key))
        return this.losses.excuse(name, key) ?? excuseOnEitherSide(forks, key, index)
      const skipped = has.has(key) ? undefined : excuseForSkipped(forks, log.entries[index - 1]!, has)
      if (skipped !== undefined) return skipped
      // A merge can move a message from before a login to after it.
      const moved = forks.find((fork) => this.#precededLogin(fork.keys.get(key), name, fork))
      if (moved !== undefined || policy === 'all') return moved?.excuse
      // If a merge truncates a login, the login is logged again, and the final log then shows the user as connected
      // during the preceding offline period. Excuse the messages from that period.
      const absence = reopened.find(({ after, upTo }) => index > after && index <= upTo)
      return forks.find(
        (fork) =>
          index < fork.first &&
          fork.first <= (absence?.upTo ?? 0) &&
          this.#precededLogin(fork.first, name, fork),
      )?.excuse
    }
    const due = policy === 'all' ? [{ after: windows[0]!.after, upTo: Infinity }] : windows
    for (const { after, upTo } of due)
      for (let index = after + 1; index <= Math.min(upTo, log.entries.length); index++) {
        const { key, isActivity, topic } = log.entries[index - 1]!
        if (!isActivity || topic !== undefined) continue
        // Skip a duplicate from an expired publisher: clients that have its later messages discard it.
        if (log.indexByKey.get(key) !== index) continue
        if (!counter.checksUnless(excuse(key, index))) continue
        this.judged++
        if (has.has(key)) continue
        this.accuse(
          'who was connected gets it',
          `${name}, there from ${after} to ${upTo}, lacks ${key} at ${index}`,
        )
        return
      }
  }

  #judgeOutsideBacklog(
    user: User,
    model: PresenceModel,
    indexes: ReadonlyMap<string, readonly number[]>,
    byText: ReadonlyMap<string, string>,
    policy: string,
  ): void {
    const name = user.plan.name
    const { windows } = model.users.get(recipient(user))!
    const forks = this.#forksOf(user)
    const counter = this.run.coverage.of(
      'a backlog omits what was published while the user was away',
      'messages',
    )
    for (const connection of this.#logins) {
      const { visit, isResumed, written, onTopics } = connection
      if (visitorOf(visit) !== name || isResumed) continue
      const cameAt = loginOf(user, connection, model)?.index
      if (cameAt === undefined) continue
      // With the policy `none`, connections that ended before this login leave no backlog.
      const counting = windows.filter(({ upTo }) => policy === 'missed' || upTo > cameAt)
      for (const message of written) {
        const key = byText.get(message) ?? message
        const at = indexes.get(key) ?? []
        if (at.length === 0 || at.at(-1)! > cameAt || onTopics.has(message)) continue
        if (!counter.checksUnless(excuseOnEitherSide(forks, key, at[0]))) continue
        this.outsideBacklog++
        if (at.some((index) => counting.some(({ after, upTo }) => index > after && index <= upTo))) continue
        this.accuse(
          'who was away does not get it',
          `${visit} got ${message} at ${at.join(', ')}, there ${JSON.stringify(windows)}`,
        )
        return
      }
    }
  }

  /**
   * Checks that messages which a client has confirmed are not redelivered. Only confirmations sent well before the
   * disconnect count. They have reached the server, and are logged unless it dies.
   *
   * Link latencies differ, so a login at another server may be logged before the disconnect, and may then get the last
   * messages again. Such logins are exempt. A login at the same server is not, since that server received the
   * confirmation itself.
   */
  #judgeOnce(user: User, model: PresenceModel, log: ShadowLog): void {
    const forks = this.#forksOf(user)
    const counter = this.run.coverage.of('a confirmed message is not delivered again', 'messages')
    for (const visit of user.visits) {
      const connection = this.#logins.filter((other) => other.visit === visit.host)
      if (!visit.isCareful || connection.length !== 1 || visit.endedAtMs === undefined) continue
      const { server } = connection[0]!
      if (server.endedAtMs !== undefined && server.endedAtMs < visit.endedAtMs + receivedWithinMs) continue
      const login = loginOf(user, connection[0]!, model)
      if (login === undefined) continue
      const leftAt = model.logoutOf(login)
      const { endedAtMs } = visit
      const later = this.#logins.filter(
        (other) =>
          visitorOf(other.visit) === user.plan.name &&
          !other.isResumed &&
          ((other.server === server && other.beganAtMs > endedAtMs) ||
            (loginOf(user, other, model)?.index ?? 0) > leftAt),
      )
      if (later.length === 0) continue
      // The connection may have ended before the client process did, for example through a redirect.
      const endedMs = Math.min(endedAtMs, visit.lostAtMs ?? Infinity)
      const confirmations: readonly Confirmation[] = visit.confirmed
      const sent = confirmations.filter(({ atMs }) => atMs + receivedWithinMs < endedMs)
      const { index: confirmed = 0, cursors = [], atMs: confirmedMs = endedMs } = sent.at(-1) ?? {}
      const excuse = isDisturbed(
        this.world.plan.faults,
        this.elapsedAt(confirmedMs),
        this.elapsedAt(endedAtMs) + receivedWithinMs,
        [server.host, visit.host],
      )
        ? delayedByFault
        : forks.find(({ first, toMs }) => first <= leftAt && toMs >= this.elapsedAt(connection[0]!.beganAtMs))
            ?.excuse
      // A durable filter's messages may be redelivered despite the confirmation if this client, or a concurrent one of
      // the same device, has reported an earlier position for that filter.
      const behind = [
        ...cursors,
        ...this.#heldDuring(connection[0]!, leftAt),
        ...createdByOthers(log, login, leftAt),
      ]
      const isWaiting = (key: string, index: number): boolean => {
        const topic = log.entries[(log.indexByKey.get(key) ?? 0) - 1]?.topic
        return topic !== undefined && behind.some(([filter, at]) => index > at && matchesTopic(filter, topic))
      }
      const had = new Set(
        visit.had
          .filter(({ key, index }) => index <= confirmed && !isWaiting(key, index))
          .filter(({ key }) => counter.checksUnless(excuse ?? excuseOnEitherSide(forks, key)))
          .map(({ key }) => key),
      )
      this.once += had.size
      const [again] = later.flatMap((other) =>
        other.written.filter((key) => had.has(key)).map((key) => `${key} to ${other.visit}`),
      )
      if (again === undefined) continue
      this.accuse(
        'nothing confirmed comes again',
        `${visit.host} had confirmed ${confirmed}; came again: ${again}`,
      )
      return
    }
  }

  /**
   * The durable filters on which other clients of the same device were lagging while this connection was open, with the
   * positions that they reported. The connection counts as open until their servers learn of its end. Messages after
   * those positions may be redelivered even if this connection confirmed them (docs/reference/guarantees.md).
   */
  #heldDuring({ visit, beganAtMs }: LoginRecord, leftAt: number): Cursors {
    return this.#holds
      .filter((hold) => hold.visit !== visit && visitorOf(hold.visit) === visitorOf(visit))
      .filter(({ atMs, appliedUpTo }) => atMs + receivedWithinMs > beganAtMs && appliedUpTo < leftAt)
      .flatMap(({ cursors }) => cursors)
  }

  /** A library client that has a session resumes it at every login. */
  #hasSession(host: string): boolean {
    const client = this.world.clients.find((other) => other.host === host)
    return client instanceof LibraryClient && client.publisher !== undefined
  }

  #confirmsDeliveries(user: User, host: string): boolean {
    return user.visits.some((visit) => visit.host === host && visit.isCareful)
  }
}

/**
 * The durable filters that a connection requested after another client of the same device had created them. The
 * connection has not received those filters' earlier messages, so its confirmations do not cover them.
 */
function createdByOthers(
  log: ShadowLog,
  { name, index }: PresenceModel['logins'][number],
  leftAt: number,
): Cursors {
  const asked = log.entries
    .slice(index, leftAt)
    .flatMap(({ kind, body }) => (kind === 'durable' ? [jsonOf(body) as DurableBody] : []))
    .flatMap(({ device, filters, after }) => (device === name && after !== undefined ? filters : []))
  return asked.filter((filter, k) => asked.indexOf(filter) < k).map((filter) => [filter, 0] as const)
}

/** Without partitions, a message arrives and a closed connection is noticed within this time. */
const receivedWithinMs = 250

/** The logged login of this connection, or undefined if the entry was truncated or replaced. */
function loginOf(
  user: User,
  { server, number: its, appliedUpTo }: LoginRecord,
  { logins }: PresenceModel,
): PresenceModel['logins'][number] | undefined {
  return logins.findLast(
    ({ name, home, number, index }) =>
      name === recipient(user) && home === server.id && number === its && index <= appliedUpTo,
  )
}

/** A client that logs out has read everything written to it before. */
function hasNotLoggedOut(user: User, host: string): boolean {
  return user.visits.some(
    (visit) => visit.host === host && visit instanceof VisitClient && !visit.hasLoggedOut,
  )
}

/** The user or device, as the log names it. Each device is checked separately. */
const recipient = ({ account, plan }: User): string => recipientOf(account.username, plan.device?.name)

function activityOf(body: Uint8Array): unknown {
  const line = jsonOf(body) as { readonly activity: unknown }
  return line.activity
}

function textOf(activity: unknown): string {
  const { text } = activity as { readonly text?: unknown }
  return typeof text === 'string' ? text : ''
}
