/**
 * A device gets what it has subscribed to for good, over all its visits, wherever it comes back: all that its filters match
 * from where it was told that they hold, up to where it said that it is done with them; and nothing from before it asked.
 * A program with a loop per filter counts only with what each loop has handled: what it receives for a filter that it has
 * not opened must come again.
 * Judged by what its programs have said and heard, and by the log that all servers have in the end.
 */
import type { ClientCommand, LogIndex, ServerCommand } from '@jwp/protocol'
import type { ServerEvent } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import { quietTopic } from '../plan/with-history.js'
import type { ClientProcess } from '../processes/client-process.js'
import { LibraryClient } from '../processes/library-client.js'
import type { ServerProcess } from '../processes/server-process.js'
import { VisitClient } from '../processes/visit-client.js'
import { Checker } from './checker.js'
import { purgedUpTo } from './kept-messages.js'
import { entryKey, type ShadowLog } from './log-shadow.js'
import { recipientOf } from './presence-model.js'
import { takes } from './takes.js'

interface Place {
  readonly epoch: string | undefined
  readonly index: LogIndex
}

/** One filter of one device. */
interface Span {
  readonly filter: string
  /** Where its program stood when it first asked: nothing from before that is for it. */
  asked: Place
  /** From here on the network has promised; undefined: it has not. */
  told: Place | undefined
  /** Messages before this index had left some log by then, when no server knew that they were wanted. */
  keptFrom?: LogIndex
  /** Its program was done with it. */
  over: Place | undefined
  /** So is the network: the device stayed away for too long. What it had not got by then is owed to it no more. */
  isForgotten: boolean
}

interface Device {
  readonly spans: Span[]
  /** What has come to it, and where that stood. */
  readonly got: Map<string, Place & { readonly topic: string }>
  /** What has come to programs that take all filters at once. */
  readonly gotByAll: Set<string>
  /**
   * What first came to it after a later message of the same publisher: it preceded the subscription in a history that
   * a merge has replaced. The library drops it, since each publisher's order is guaranteed.
   */
  readonly overtaken: Set<string>
  /** Each program, with the highest number that it has received from each publisher, and its epoch. */
  readonly programs: Map<ClientProcess, Map<string, readonly [n: number, epoch: string | undefined]>>
  /** It has heard that something up to there is kept no longer. */
  missedUpTo: LogIndex
}

export class DurableDelivery extends Checker implements Observer {
  readonly #devices = new Map<string, Device>()
  /**
   * What its device had been promised when a program began to log in. Nothing for one that goes on with what it had: its
   * server may not know yet what the last one has promised.
   */
  readonly #promised = new Map<ClientProcess, readonly Span[]>()
  /** Messages that some device had to get, and got. */
  judged = 0

  /** A server has logged that its quota, age or size cost pending messages. */
  #isLossLogged = false

  serverReports(_server: ServerProcess, event: ServerEvent): void {
    if (event.event === 'messages-lost' && event.kind === 'pending') this.#isLossLogged = true
  }

  clientSays(client: ClientProcess, command: ClientCommand): void {
    const device = this.#deviceOf(client)
    if (device === undefined) return
    const here: Place = { epoch: undefined, index: client.position }
    if (command.command === 'LOGIN') {
      const promised = device.spans.filter(({ told }) => told !== undefined)
      this.#promised.set(client, command.resume === undefined ? promised : [])
    } else if (command.command === 'SUBSCRIBE') {
      for (const filter of command.filters) {
        const span = openOf(device, filter)
        if (span === undefined)
          device.spans.push({ filter, asked: here, told: undefined, over: undefined, isForgotten: false })
        // The earlier request may have been lost with its program.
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
      this.#listed(client, command.durable ?? [])
    } else if (command.command === 'SUBSCRIBED' && command.durable === true)
      for (const filter of command.filters) {
        const span = openOf(device, filter)
        if (span === undefined) continue
        span.told ??= { epoch: command.epoch, index: command.index }
        span.keptFrom ??= Math.max(0, ...this.world.alive().map(({ core }) => core.inspect().base + 1))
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
   * To be called when the world is whole, with the log that all servers have.
   * @param isOneHistory nothing that was applied anywhere was ever cut, or lost
   * @param isIntact no server has lacked any history, so a gap excuses only a loss that a server has logged, and
   * none on the quiet topic
   */
  judge({ entries, indexByKey }: ShadowLog, isOneHistory: boolean, isIntact: boolean): void {
    for (const [name, { spans, got, gotByAll, overtaken, programs, missedUpTo }] of this.#devices) {
      const shown = name.replace('\n', '/')
      if (isOneHistory) this.#judgeStrangers(shown, spans, got)
      const loops = [...programs.keys()].flatMap((program) => loopsOf(program) ?? [])
      const [repeated] = loops.flatMap((each) => each.repeated)
      if (isOneHistory && repeated !== undefined)
        this.accuse('a durable subscription gets a message once per run', `${shown} got ${repeated} twice`)
      if (![...programs.keys()].some((program) => program.isAlive)) continue
      for (const { filter, told, over, isForgotten, keptFrom = 0 } of spans) {
        if (
          isForgotten ||
          told === undefined ||
          (told.index > 0 && entries[told.index - 1]?.epoch !== told.epoch)
        )
          continue
        // Unsubscribing discards what a loop has not handled.
        if (over !== undefined && loops.length > 0) continue
        const last = over?.index ?? entries.length
        const excusedUpTo =
          isIntact && (filter === quietTopic || !this.#isLossLogged)
            ? Math.min(keptFrom - 1, missedUpTo)
            : missedUpTo
        for (let index = Math.max(told.index, excusedUpTo) + 1; index <= last; index++) {
          const { key, isActivity, topic, timestamp } = entries[index - 1]!
          if (!isActivity || topic === undefined || !takes(filter, topic)) continue
          if (indexByKey.get(key) !== index) continue
          this.judged++
          if (gotByAll.has(key) || loops.some(({ handled }) => handled.has(`${filter} ${key}`))) continue
          if (!isOneHistory && overtaken.has(key)) continue
          if (timestamp <= purgedUpTo(entries, topic)) continue
          this.accuse(
            'a device gets what it has subscribed to for good',
            `${shown} has not got ${key} of ${topic} at ${index}; it has ${filter} after ${told.index}`,
          )
          return
        }
      }
    }
  }

  #judgeStrangers(name: string, spans: readonly Span[], got: Device['got']): void {
    for (const [key, { index, topic }] of got)
      if (!spans.some(({ filter, asked }) => index > asked.index && takes(filter, topic)))
        this.accuse(
          'a device gets nothing from before it asked',
          `${name} got ${key} of ${topic} at ${index}; it has asked for ${spans.map(({ filter, asked }) => `${filter} at ${asked.index}`).join(', ')}`,
        )
  }

  /** A program that knows nothing was told what its device has: that is all, unless the device was forgotten. */
  #listed(client: ClientProcess, durable: readonly string[]): void {
    for (const span of this.#promised.get(client) ?? []) {
      if (!isOpen(span) || durable.includes(span.filter)) continue
      if (this.#mayBeForgotten()) span.isForgotten = true
      else
        this.accuse(
          'a device keeps its subscriptions',
          `${client.host} was told of ${durable.join(' ')}, not of ${span.filter}`,
        )
    }
  }

  /** Where little is kept, devices that stay away are forgotten; in another history they may never have subscribed. */
  #mayBeForgotten(): boolean {
    const { limits, faults } = this.world.plan
    return (
      this.run.precondition.isFoundedApart ||
      (limits?.backlogMs ?? 0) < 10_000 ||
      faults.some(
        ({ kind }) => !/^(crash|restart|leave|drain|clock-.*|client-crash|jump|calendar)$/.test(kind),
      )
    )
  }

  #deviceOf(client: ClientProcess): Device | undefined {
    const { device: name, durable } = client.options
    if (name === undefined || durable === undefined) return undefined
    if (!(client instanceof VisitClient || client instanceof LibraryClient)) return undefined
    const recipient = recipientOf(client.account!.username, name)
    let device = this.#devices.get(recipient)
    if (device === undefined) {
      device = {
        spans: [],
        got: new Map(),
        gotByAll: new Set(),
        overtaken: new Set(),
        programs: new Map(),
        missedUpTo: 0,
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
