/**
 * What users who come and go have received, and each of their devices by itself, judged by the final log: with `missed`
 * everything that was sent while they were connected, as the log says when that was, and nothing else of what was sent before they came; with `all`
 * what was sent in between, too. Of what a client has confirmed nothing comes again.
 *
 * A client that confirms has what it has read. So has a plain one, if the network holds nothing up: what it had not
 * read when it was killed was written less than a second before, and is in its backlog again. Else, and when it logs
 * out, it has what was written to its socket.
 */
import type { DurableBody, ClientCommand, ClientId, ServerCommand } from '@jwp/protocol'
import type { Observer } from '../observers.js'
import type { ClientProcess } from '../processes/client-process.js'
import { LibraryClient } from '../processes/library-client.js'
import type { ServerProcess } from '../processes/server-process.js'
import type { Confirmation } from '../processes/library-client.js'
import type { User } from '../processes/user.js'
import { VisitClient } from '../processes/visit-client.js'
import { Checker, isOneHistory } from './checker.js'
import { isVisit } from './is-visit.js'
import { positionsByKey, type ShadowLog } from './log-shadow.js'
import { PresenceModel, recipientOf, type ModelUser } from './presence-model.js'
import { takes } from './takes.js'
import { asciiOf, jsonOf } from './read-bytes.js'

/** One login of one visit. */
interface Sitting {
  readonly server: ServerProcess
  readonly visit: string
  /** Of its connection: one turn may let a user in twice. Undefined: it ended in the turn in which it began. */
  readonly number: number | undefined
  readonly beganAtMs: number
  /** By the library, which knew where it was, so that what the log tells of this user does not count. */
  readonly isResumed: boolean
  /** What the server had applied at the login: all before was a backlog. */
  readonly appliedUpTo: number
  /** Keys, or texts for clients that get no positions, in the order in which they were written. */
  readonly written: string[]
  /** Those of them that came on a topic: what is owed of these is judged where durable subscriptions are. */
  readonly onTopics: Set<string>
}

type Cursors = NonNullable<Confirmation['cursors']>

/** The durable filters that one confirmation reported as behind. */
interface Hold {
  readonly visit: string
  readonly atMs: number
  /** What the visit's server had applied when it was sent. */
  readonly appliedUpTo: number
  readonly cursors: Cursors
}

export class Backlog extends Checker implements Observer {
  readonly #open = new Map<ServerProcess, Map<ClientId, Sitting>>()
  readonly #sittings: Sitting[] = []
  readonly #holds: Hold[] = []
  /** Visits that were told of a loss in the turn that is not over: the book-keeping of logs is brought up to date after it. */
  #told: string[] = []
  /** By visit: keys that it was told are kept no longer. */
  readonly #excused = new Map<string, Set<string>>()
  /** What was in the backlog, and was judged. */
  judged = 0
  /** What was outside the backlog, and was judged. */
  outsideBacklog = 0
  /** Devices that stayed away for too long. */
  forgotten = 0
  /** Confirmed deliveries whose return would have shown. */
  once = 0

  /**
   * To be called after the shadow in the list of observers.
   * @param isFoundedApart trees had histories of their own: the other tree has let the user in by what it knew of that
   * user. Of publishers of which it has sent higher numbers, the client drops lower ones, as
   * docs/reference/client-protocol.md says
   * @param isOneHistory nothing that was applied anywhere was ever cut, or lost
   */

  serverTells(server: ServerProcess, client: ClientId, command: ServerCommand): void {
    const visit = server.peerOfClient(client)
    if (!isVisit(visit)) return
    if (command.command === 'LOGIN_SUCCESS') this.#began(server, client, visit)
    const isLoss =
      (command.command === 'LOGIN_SUCCESS' && command.missed !== undefined) ||
      (command.command === 'GAP' && command.missed > 0) ||
      (command.command === 'INVALID_MESSAGE' && command.code === 'messages-missed')
    if (isLoss) this.#told.push(visit)
  }

  clientSays({ host }: ClientProcess, command: ClientCommand): void {
    if (command.command !== 'DELIVERED' || command.cursors === undefined) return
    const sitting = this.#sittings.findLast(({ visit }) => visit === host)
    if (sitting === undefined) return
    this.#holds.push({
      visit: host,
      atMs: this.world.queue.nowMs,
      appliedUpTo: sitting.server.core.inspect().applied,
      cursors: command.cursors.filter(([, at]) => at < command.index),
    })
  }

  serverTurnEnded(server: ServerProcess): void {
    for (const visit of this.#told) this.#excuse(server, visit)
    this.#told = []
  }

  serverDelivers(server: ServerProcess, client: ClientId, lines: readonly Uint8Array[]): void {
    const sitting = this.#open.get(server)?.get(client)
    if (sitting === undefined) return
    const text = lines.map((line) => asciiOf(line)).join('')
    for (const line of text.split('\n')) {
      if (line === '') continue
      const said = JSON.parse(line) as Extract<ServerCommand, { command: 'ACTIVITY_BROADCAST' }>
      if (said.command !== 'ACTIVITY_BROADCAST') continue
      const { publisher, n, activity, topic } = said
      const key = publisher === undefined ? textOf(activity) : `${publisher}:${n}`
      sitting.written.push(key)
      if (topic !== undefined) sitting.onTopics.add(key)
    }
  }

  /** To be called when the world is whole. */
  judge(log: ShadowLog): void {
    const { users, plan } = this.world
    if (users.length === 0) return
    const policy = plan.limits?.offline ?? 'missed'
    const model = new PresenceModel(log, log.entries.length)
    this.forgotten = model.forgettings
    const places = positionsByKey(log)
    const byText = new Map<string, string>()
    for (const { isActivity, key, body } of log.entries)
      if (isActivity) byText.set(textOf(activityOf(body)), key)
    for (const user of users) {
      const row = model.users.get(recipient(user))
      if (row === undefined || !user.visits.some((visit) => visit.isAlive)) continue
      // What was truncated comes again in another order: a message of before the login may then lie after it, and was
      // outside the backlog.
      if (isOneHistory(this.run)) {
        if (policy !== 'none' && !this.run.precondition.isFoundedApart)
          this.#judgeBacklog(user, row, log, byText, policy)
        if (policy !== 'all') this.#judgeOutsideBacklog(user, model, places, byText, policy)
        if (this.#isConnected()) this.#judgeOnce(user, model, log)
      }
    }
  }

  /** What is said is heard at once, more or less: else a confirmation may come after the next login, elsewhere. */
  #isConnected(): boolean {
    const harmless = /^(crash|restart|leave|drain|clock-.*|client-crash|jump|calendar)$/
    return this.world.plan.faults.every(({ kind }) => harmless.test(kind))
  }

  #began(server: ServerProcess, client: ClientId, visit: string): void {
    const { applied, numberOf } = server.core.inspect()
    const isResumed = this.#hasSession(visit)
    const sitting: Sitting = {
      server,
      visit,
      number: numberOf(client),
      beganAtMs: this.world.queue.nowMs,
      isResumed,
      appliedUpTo: applied,
      written: [],
      onTopics: new Set(),
    }
    const open = this.#open.get(server) ?? new Map<ClientId, Sitting>()
    this.#open.set(server, open.set(client, sitting))
    this.#sittings.push(sitting)
  }

  /** Of what the server keeps no longer we believe it that this user has missed it. */
  #excuse(server: ServerProcess, visit: string): void {
    const name = userOf(visit)
    const excused = this.#excused.get(name) ?? new Set<string>()
    this.#excused.set(name, excused)
    const { first } = server.core.status().log
    for (const { key } of this.run.shadow.of(server).entries.slice(0, first - 1)) excused.add(key)
  }

  #judgeBacklog(
    user: User,
    { windows, since }: ModelUser,
    log: ShadowLog,
    byText: ReadonlyMap<string, string>,
    policy: string,
  ): void {
    const name = user.plan.name
    const has = new Set<string>()
    for (const visit of user.visits) for (const { key } of visit.had) has.add(key)
    // Where nothing holds up what is written, it is read within a second, or is in the backlog again.
    const isReadInTime = this.#isConnected()
    if (isReadInTime)
      for (const visit of user.visits)
        if (visit instanceof VisitClient) for (const text of visit.read) has.add(byText.get(text) ?? text)
    for (const { visit, written } of this.#sittings)
      if (
        userOf(visit) === name &&
        !this.#isCareful(user, visit) &&
        !(isReadInTime && hasNotLoggedOut(user, visit))
      )
        for (const text of written) has.add(byText.get(text) ?? text)
    const due =
      policy === 'all' ? [{ after: since, upTo: Infinity }] : windows.filter(({ after }) => after >= since)
    for (const { after, upTo } of due)
      for (let index = after + 1; index <= Math.min(upTo, log.entries.length); index++) {
        const { key, isActivity, topic } = log.entries[index - 1]!
        if (!isActivity || topic !== undefined || this.#excused.get(name)?.has(key) === true) continue
        // Sent again by a publisher that was forgotten: a client that has received more of it drops it.
        if (log.indexByKey.get(key) !== index) continue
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
    places: ReadonlyMap<string, readonly number[]>,
    byText: ReadonlyMap<string, string>,
    policy: string,
  ): void {
    const name = user.plan.name
    const { windows } = model.users.get(recipient(user))!
    for (const sitting of this.#sittings) {
      const { visit, isResumed, written, onTopics } = sitting
      if (userOf(visit) !== name || isResumed) continue
      const cameAt = loginOf(user, sitting, model)?.index
      if (cameAt === undefined) continue
      // With `none` the times that were over at the login count for nothing.
      const counting = windows.filter(({ upTo }) => policy === 'missed' || upTo > cameAt)
      for (const said of written) {
        const at = places.get(byText.get(said) ?? said) ?? []
        if (at.length === 0 || at.at(-1)! > cameAt || onTopics.has(said)) continue
        this.outsideBacklog++
        if (at.some((index) => counting.some(({ after, upTo }) => index > after && index <= upTo))) continue
        this.accuse(
          'who was away does not get it',
          `${visit} got ${said} at ${at.join(', ')}, there ${JSON.stringify(windows)}`,
        )
        return
      }
    }
  }

  /**
   * A confirmation that was sent long enough before the end was heard by a server, and is in the log unless that dies.
   * The log may hear of the next login before it hears of this end, since lines differ: then the user seems to have
   * been there all along, and may get the last of it twice. But not from the same server, which needs no log to know.
   */
  #judgeOnce(user: User, model: PresenceModel, log: ShadowLog): void {
    for (const visit of user.visits) {
      const sitting = this.#sittings.filter((other) => other.visit === visit.host)
      if (!visit.isCareful || sitting.length !== 1 || visit.endedAtMs === undefined) continue
      const { server } = sitting[0]!
      if (server.endedAtMs !== undefined && server.endedAtMs < visit.endedAtMs + heardWithinMs) continue
      const login = loginOf(user, sitting[0]!, model)
      if (login === undefined) continue
      const leftAt = model.logoutOf(login)
      const { endedAtMs } = visit
      const later = this.#sittings.filter(
        (other) =>
          userOf(other.visit) === user.plan.name &&
          !other.isResumed &&
          ((other.server === server && other.beganAtMs > endedAtMs) ||
            (loginOf(user, other, model)?.index ?? 0) > leftAt),
      )
      if (later.length === 0) continue
      // It may have been sent on before.
      const endedMs = Math.min(endedAtMs, visit.lostAtMs ?? Infinity)
      const confirmations: readonly Confirmation[] = visit.confirmed
      const { index: confirmed = 0, cursors = [] } =
        confirmations.findLast(({ atMs }) => atMs + heardWithinMs < endedMs) ?? {}
      // A confirmation does not cover what waits for a durable filter that it, or an overlapping run, reports as behind.
      const behind = [
        ...cursors,
        ...this.#heldDuring(sitting[0]!, leftAt),
        ...createdByOthers(log, login, leftAt),
      ]
      const isWaiting = (key: string, index: number): boolean => {
        const topic = log.entries[(log.indexByKey.get(key) ?? 0) - 1]?.topic
        return topic !== undefined && behind.some(([filter, at]) => index > at && takes(filter, topic))
      }
      const had = new Set(
        visit.had
          .filter(({ key, index }) => index <= confirmed && !isWaiting(key, index))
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
   * What other runs of the device held back during this sitting, before their servers knew of its end.
   * docs/reference/guarantees.md lets those messages repeat.
   */
  #heldDuring({ visit, beganAtMs }: Sitting, leftAt: number): Cursors {
    return this.#holds
      .filter((hold) => hold.visit !== visit && userOf(hold.visit) === userOf(visit))
      .filter(({ atMs, appliedUpTo }) => atMs + heardWithinMs > beganAtMs && appliedUpTo < leftAt)
      .flatMap(({ cursors }) => cursors)
  }

  /** A client that was given one shows it at each login. */
  #hasSession(host: string): boolean {
    const client = this.world.clients.find((other) => other.host === host)
    return client instanceof LibraryClient && client.publisher !== undefined
  }

  #isCareful(user: User, host: string): boolean {
    return user.visits.some((visit) => visit.host === host && visit.isCareful)
  }
}

/**
 * The filters that a sitting asked for after another run of its device had created them. It has not got their earlier
 * messages, so they stay pending from there on.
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

/** What was sent is received within this, in a network without partitions, and the end of a connection noticed. */
const heardWithinMs = 250

/** The entry that says so; undefined: the log was cut meanwhile, or another one has taken its place. */
function loginOf(
  user: User,
  { server, number: its, appliedUpTo }: Sitting,
  { logins }: PresenceModel,
): PresenceModel['logins'][number] | undefined {
  return logins.findLast(
    ({ name, home, number, index }) =>
      name === recipient(user) && home === server.id && number === its && index <= appliedUpTo,
  )
}

/** Who does has all that was written before that. */
function hasNotLoggedOut(user: User, host: string): boolean {
  return user.visits.some(
    (visit) => visit.host === host && visit instanceof VisitClient && !visit.hasLoggedOut,
  )
}

/** As the log names it. Each device is judged by itself. */
const recipient = ({ account, plan }: User): string => recipientOf(account.username, plan.device?.name)
const userOf = (visit: string): string => visit.slice(0, visit.indexOf('.'))

function activityOf(body: Uint8Array): unknown {
  const line = jsonOf(body) as { readonly activity: unknown }
  return line.activity
}

function textOf(activity: unknown): string {
  const { text } = activity as { readonly text?: unknown }
  return typeof text === 'string' ? text : ''
}
