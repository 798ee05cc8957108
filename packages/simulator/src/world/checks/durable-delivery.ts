/**
 * Checks durable subscriptions across reconnects and servers: a device gets every matching message from the
 * confirmation of a subscription until it unsubscribes, and nothing from before its request. For a client with one
 * receive loop per filter, only handled messages count: those for a filter that it has not opened must be redelivered.
 * The check uses the commands that the clients sent and received, and the final log.
 */
import type { ClientCommand, DurableBody, LogIndex, ServerCommand } from '@jwp/protocol'
import type { ServerEvent } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import { quietTopic } from '../plan/with-history.js'
import type { ClientProcess } from '../processes/client-process.js'
import { LibraryClient } from '../processes/library-client.js'
import type { ServerProcess } from '../processes/server-process.js'
import { VisitClient } from '../processes/visit-client.js'
import { absentTooLong, type Absences } from './absences.js'
import type { BacklogLosses } from './backlog-losses.js'
import { Checker, type CheckedRun } from './checker.js'
import { excuseOnEitherSide, type Fork } from './forks.js'
import { visitorOf } from './is-visit.js'
import { purgedUpTo } from './kept-messages.js'
import { entryKey, type ShadowLog } from './log-shadow.js'
import { recipientOf } from './presence-model.js'
import { matchesTopic } from './topic-matching.js'
import { jsonOf } from './read-bytes.js'

interface Position {
  readonly epoch: string | undefined
  readonly index: LogIndex
}

/** The lifetime of one device's durable subscription to one filter. */
interface Span {
  readonly filter: string
  /** The client's log position at the first request. It must get no earlier message. */
  asked: Position
  readonly askedMs: number
  /** The position at which the cluster confirmed the subscription, or undefined if it has not. */
  told: Position | undefined
  toldMs?: number
  /** The start index given in the confirmation. It applies if it is after the confirmed position. */
  startsAfter?: LogIndex
  /** Some server had already stored or dropped the messages before this index when the subscription was confirmed. */
  keptFrom?: LogIndex
  /** The position at which the client unsubscribed. */
  over: Position | undefined
  /** The subscription expired because the device was offline for too long. Undelivered messages may be dropped. */
  isForgotten: boolean
}

/** Records whether a login response listed a durable subscription that the cluster had confirmed earlier. */
interface Listing {
  readonly host: string
  readonly span: Span
  readonly atMs: number
  readonly isListed: boolean
}

interface Device {
  /** The device's name in the plan. */
  readonly visitor: string
  readonly listings: Listing[]
  readonly spans: Span[]
  /** The messages that the device has received, with their log positions. */
  readonly got: Map<string, Position & { readonly topic: string }>
  /** The messages received by clients that read all their filters together, rather than in a separate loop for each. */
  readonly gotByAll: Set<string>
  /**
   * Messages that first arrived after a later one from the same publisher. That happens if a message was logged before
   * the subscription began, but a merge of diverged logs moved it after that point. The client library drops such
   * messages to keep each publisher's order.
   */
  readonly overtaken: Set<string>
  /** For each client process: the highest sequence number received from each publisher, and its epoch. */
  readonly programs: Map<ClientProcess, Map<string, readonly [n: number, epoch: string | undefined]>>
  /** The device was told of lost messages up to this index. */
  missedUpTo: LogIndex
  /**
   * The highest log index that a client of the device has confirmed or logged in at. A server may postpone the start of
   * a new subscription (`startsAfter`) up to this index, but no further.
   */
  confirmedUpTo: LogIndex
}

export class DurableDelivery extends Checker implements Observer {
  readonly #devices = new Map<string, Device>()
  /**
   * The device's confirmed subscriptions when a client began to log in. Empty for a resumed session, whose new server
   * may not yet know what the previous one confirmed.
   */
  readonly #promised = new Map<ClientProcess, readonly Span[]>()
  /** The number of required deliveries that were checked. */
  judged = 0

  /** Whether a server has logged that a quota, age or size limit made it drop undelivered messages. */
  #isLossLogged = false

  constructor(
    run: CheckedRun,
    private readonly losses: BacklogLosses,
    private readonly absences: Absences,
  ) {
    super(run)
  }

  serverReports(_server: ServerProcess, event: ServerEvent): void {
    if (event.event === 'messages-lost' && event.kind === 'pending') this.#isLossLogged = true
  }

  clientSays(client: ClientProcess, command: ClientCommand): void {
    const device = this.#deviceOf(client)
    if (device === undefined) return
    const here: Position = { epoch: undefined, index: client.position }
    if (command.command === 'LOGIN') {
      const promised = device.spans.filter(({ told }) => told !== undefined)
      this.#promised.set(client, command.resume === undefined ? promised : [])
      // For a client without the `cursors` feature, the filters in a resuming LOGIN apply from the client's log
      // position, even if they were first requested at a later one.
      if (command.resume !== undefined && command.features?.includes('cursors') !== true)
        for (const filter of command.subscribe ?? []) {
          const span = openOf(device, filter)
          if (span !== undefined && here.index < span.asked.index) span.asked = here
        }
    } else if (command.command === 'DELIVERED') {
      device.confirmedUpTo = Math.max(device.confirmedUpTo, command.index)
    } else if (command.command === 'SUBSCRIBE') {
      for (const filter of command.filters) {
        const span = openOf(device, filter)
        if (span === undefined)
          device.spans.push({
            filter,
            asked: here,
            askedMs: this.world.elapsedMs,
            told: undefined,
            over: undefined,
            isForgotten: false,
          })
        // An earlier, unconfirmed SUBSCRIBE may have been lost when its client died, so the subscription may start at
        // this request's lower position.
        else if (span.told === undefined && command.durable === true && here.index < span.asked.index)
          span.asked = here
      }
    } else if (command.command === 'UNSUBSCRIBE')
      for (const filter of command.filters) {
        const span = openOf(device, filter)
        if (span !== undefined) span.over = here
      }
  }

  clientHears(client: ClientProcess, command: ServerCommand): void {
    const device = this.#deviceOf(client)
    if (device === undefined) return
    if ((command.command === 'SUBSCRIBED' || command.command === 'REPLAYED') && (command.missed ?? 0) > 0)
      device.missedUpTo = Math.max(device.missedUpTo, 'index' in command ? command.index : client.position)
    if (command.command === 'LOGIN_SUCCESS') {
      if ((command.missed ?? 0) > 0) device.missedUpTo = Math.max(device.missedUpTo, command.at ?? 0)
      device.confirmedUpTo = Math.max(device.confirmedUpTo, command.at ?? 0)
      this.#listed(device, client, command.durable ?? [])
    } else if (command.command === 'SUBSCRIBED' && command.durable === true)
      for (const filter of command.filters) {
        const span = openOf(device, filter)
        if (span === undefined) continue
        span.told ??= { epoch: command.epoch, index: command.index }
        span.startsAfter ??= Math.min(command.startsAfter ?? 0, device.confirmedUpTo)
        span.toldMs ??= this.world.elapsedMs
        span.keptFrom ??= Math.max(
          0,
          ...this.world.alive().map(({ core }) => core.inspect().storedUpTo() + 1),
        )
      }
    else if (command.command === 'GAP' && command.missed > 0)
      device.missedUpTo = Math.max(device.missedUpTo, command.to)
    else if (command.command === 'ACTIVITY_BROADCAST' && command.topic !== undefined) {
      const { publisher, n, epoch, index, topic } = command
      const key = entryKey(publisher!, n!)
      const numbers = device.programs.get(client)!
      const [highest = 0, highestIn] = numbers.get(publisher!) ?? []
      if (n! > highest) numbers.set(publisher!, [n!, epoch])
      else if (highestIn !== epoch && !device.got.has(key)) device.overtaken.add(key)
      device.got.set(key, { epoch, index: index!, topic })
      if (loopsOf(client) === undefined) device.gotByAll.add(key)
    }
  }

  /**
   * Call after the cluster has converged, with the final log.
   * @param isIntact whether every server has always had its full history. If so, a lost message is excused only if a
   * server reported a loss to the operator, and never on the low-traffic `quietTopic`
   */
  judge(log: ShadowLog, isIntact: boolean): void {
    for (const device of this.#devices.values()) {
      const programs = [...device.programs.keys()]
      const forks = this.run.forks.seenBy(...programs.map(({ host }) => host))
      this.#judgeListings(device, forks)
      this.#judgeUnrequested(device, forks)
      for (const repeated of programs.flatMap((program) => loopsOf(program)?.repeated ?? []))
        this.accuse(
          'a durable subscription gets a message once per run',
          `${device.visitor} got ${repeated} twice`,
        )
      if (programs.some(({ isAlive }) => isAlive))
        for (const span of device.spans) this.#judgeSpan(device, span, log, forks, isIntact)
    }
  }

  #judgeSpan(
    device: Device,
    span: Span,
    { entries, indexByKey }: ShadowLog,
    forks: readonly Fork[],
    isIntact: boolean,
  ): void {
    const { visitor, gotByAll, overtaken, programs, missedUpTo } = device
    const { filter, told, over, isForgotten, keptFrom = 0, startsAfter = 0 } = span
    const loops = [...programs.keys()].flatMap((program) => loopsOf(program) ?? [])
    // Skip subscriptions that expired or were never confirmed. Also skip ended ones if the client reads each filter in
    // its own loop, since unsubscribing discards that loop's unhandled messages.
    if (isForgotten || told === undefined || (over !== undefined && loops.length > 0)) return
    const origin = this.run.forks.at(told)
    // If all servers on the log branch with the subscription have died, it is lost until the device subscribes again.
    const isLost =
      origin !== undefined && !entries.some(({ key, kind }) => kind === 'durable' && origin.keys.has(key))
    const madeAgainAt = isLost ? entries.findIndex((entry) => creates(entry, visitor, filter)) + 1 : 0
    const mayLose = !isIntact || (filter !== quietTopic && this.#isLossLogged)
    const excuse = (key: string, index: LogIndex): string | undefined => {
      const byFork = excuseOnEitherSide(forks, key, index)
      const isUnknown = index < madeAgainAt
      if (origin !== undefined && (over !== undefined || byFork !== undefined || isUnknown))
        return origin.excuse
      // If the log diverged, the device may have unsubscribed on the side that was abandoned. The index at which it did
      // so then says nothing about the final log.
      if (byFork !== undefined && (over !== undefined || overtaken.has(key))) return byFork
      if (index > missedUpTo || !this.losses.wasReported(visitor, key)) return undefined
      if (index < keptFrom) return 'the message had left a log before the subscription was confirmed'
      return mayLose ? (this.losses.excuse(visitor, key) ?? byFork) : undefined
    }
    const counter = this.run.coverage.of('a durable subscription gets its messages', 'messages')
    const last = Math.min(over?.index ?? Infinity, entries.length)
    const start = Math.max(told.index, startsAfter)
    for (let index = origin?.first ?? start + 1; index <= last; index++) {
      const { key, isActivity, topic, timestamp } = entries[index - 1]!
      if (!isActivity || topic === undefined || !matchesTopic(filter, topic)) continue
      if (indexByKey.get(key) !== index || !counter.checksUnless(excuse(key, index))) continue
      this.judged++
      if (gotByAll.has(key) || loops.some(({ handled }) => handled.has(`${filter} ${key}`))) continue
      if (timestamp <= purgedUpTo(entries, topic)) continue
      return this.accuse(
        'a device gets what it has subscribed to for good',
        `${visitor} has not got ${key} of ${topic} at ${index}; it has ${filter} after ${start}`,
      )
    }
  }

  #judgeUnrequested({ visitor, spans, got }: Device, forks: readonly Fork[]): void {
    // If the subscription may have been requested on a log branch that was later abandoned, allow messages from where
    // that branch diverged.
    const startOf = ({ asked, askedMs }: Span): LogIndex =>
      Math.min(asked.index, ...forks.filter(({ toMs }) => askedMs <= toMs).map(({ first }) => first - 1))
    for (const [key, { index, topic }] of got)
      if (!spans.some((span) => index > startOf(span) && matchesTopic(span.filter, topic)))
        this.accuse(
          'a device gets nothing from before it asked',
          `${visitor} got ${key} of ${topic} at ${index}; it has asked for ${spans.map(({ filter, asked }) => `${filter} at ${asked.index}`).join(', ')}`,
        )
  }

  /** Records whether a login reply listed the device's confirmed subscriptions. */
  #listed({ listings }: Device, client: ClientProcess, durable: readonly string[]): void {
    for (const span of this.#promised.get(client)?.filter(isOpen) ?? []) {
      const isListed = durable.includes(span.filter)
      listings.push({ host: client.host, span, atMs: this.world.elapsedMs, isListed })
      span.isForgotten = !isListed
    }
  }

  #judgeListings({ visitor, listings }: Device, forks: readonly Fork[]): void {
    const guarantee = 'a device keeps its subscriptions'
    for (const {
      host,
      span: { filter, told, toldMs = 0, askedMs },
      atMs,
      isListed,
    } of listings) {
      // A subscription made while the log had diverged exists on only one side, so a login on the other side may not
      // list it.
      const excuse = this.absences.mayBeForgotten(visitor, toldMs, atMs)
        ? absentTooLong
        : forks.find(
            ({ first, fromMs, toMs }) => askedMs <= toMs && (fromMs <= toldMs || first <= told!.index),
          )?.excuse
      if (this.run.coverage.of(guarantee, 'subscriptions at a login').checksUnless(excuse) && !isListed)
        this.accuse(guarantee, `${host} was not told of ${filter} at ${Math.round(atMs)} ms`)
    }
  }

  #deviceOf(client: ClientProcess): Device | undefined {
    const { device: name, durable } = client.options
    if (name === undefined || durable === undefined) return undefined
    if (!(client instanceof VisitClient || client instanceof LibraryClient)) return undefined
    const recipient = recipientOf(client.account!.username, name)
    let device = this.#devices.get(recipient)
    if (device === undefined) {
      device = {
        visitor: visitorOf(client.host),
        listings: [],
        spans: [],
        got: new Map(),
        gotByAll: new Set(),
        overtaken: new Set(),
        programs: new Map(),
        missedUpTo: 0,
        confirmedUpTo: 0,
      }
      this.#devices.set(recipient, device)
    }
    if (!device.programs.has(client)) device.programs.set(client, new Map())
    return device
  }
}

const loopsOf = (client: ClientProcess): LibraryClient['loops'] =>
  client instanceof LibraryClient ? client.loops : undefined

function openOf({ spans }: Device, filter: string): Span | undefined {
  return spans.find((span) => span.filter === filter && isOpen(span))
}

const isOpen = ({ over, isForgotten }: Span): boolean => over === undefined && !isForgotten

/** @param visitor a user and its device, joined by a hyphen */
function creates({ kind, body }: ShadowLog['entries'][number], visitor: string, filter: string): boolean {
  if (kind !== 'durable') return false
  const { device, filters, after } = jsonOf(body) as DurableBody
  return after !== undefined && filters.includes(filter) && device.replace('\n', '-') === visitor
}
