/**
 * Who chooses topics gets exactly what its filters match after their places, in the order of the log: nothing is lost, nothing comes
 * twice, and nothing comes that was not asked for. Judged by what each client has said and heard on its connections, and by the log
 * that all servers have in the end.
 */
import type { ClientCommand, ServerCommand } from '@jwp/protocol'
import type { Observer } from '../observers.js'
import type { ClientProcess } from '../processes/client-process.js'
import type { Delivery } from '../processes/delivery.js'
import { isRoom } from '../processes/room-client.js'
import { Checker } from './checker.js'
import { excuseOnEitherSide } from './forks.js'
import { entryKey, type ShadowLog } from './log-shadow.js'
import { expiredWithGap } from './missed.js'
import { takes } from './takes.js'

interface Place {
  readonly epoch: string | undefined
  readonly index: number
}

/** A filter held from after the one place up to the other. Without a filter: what has no topic. */
interface Span {
  readonly filter: string | undefined
  readonly from: Place
  /**
   * The last number that it had had of each publisher. Where the log was cut, or is another one, what is older may come after the
   * place, and is dropped by who had what is newer.
   */
  readonly had: ReadonlyMap<string, number>
  to: Place | undefined
}

interface Record {
  /** What the LOGIN under way has said. */
  asked: readonly string[]
  readonly open: Map<string | undefined, Span>
  readonly spans: Span[]
  /** What it has had, and the last number of each publisher. */
  readonly got: Set<string>
  readonly last: Map<string, number>
  /** What was in those gaps: after a cut it may get a later place, and is dropped by who had what is newer. */
  readonly missed: Set<string | undefined>
}

export class TopicDelivery extends Checker implements Observer {
  readonly watchesTopics = true
  readonly #records = new Map<ClientProcess, Record>()
  /** Messages that some client had to get, and got. */
  judged = 0

  clientSays(client: ClientProcess, command: ClientCommand): void {
    if (client.options.topics !== undefined && command.command === 'LOGIN')
      this.#of(client).asked = command.subscribe ?? []
  }

  clientHears(client: ClientProcess, command: ServerCommand): void {
    if (client.options.topics === undefined) return
    const record = this.#of(client)
    if (command.command === 'LOGIN_SUCCESS') {
      const place = { epoch: command.lineage?.at(-1)?.[0], index: command.at ?? 0 }
      const chosen = new Set([undefined, ...record.asked])
      for (const filter of [...record.open.keys()]) if (!chosen.has(filter)) end(record, filter, place)
      for (const filter of chosen) begin(record, filter, place)
    } else if (command.command === 'SUBSCRIBED')
      for (const filter of command.filters)
        begin(record, filter, { epoch: command.epoch, index: command.index })
    else if (command.command === 'UNSUBSCRIBED')
      for (const filter of command.filters)
        end(record, filter, { epoch: command.epoch, index: command.index })
    else if (command.command === 'GAP' && command.missed > 0) {
      for (let index = command.from; index <= command.to; index++)
        record.missed.add(this.run.shadow.keyAt(command.lineage, index))
    } else if (command.command === 'ACTIVITY_BROADCAST') {
      const { topic, publisher, n } = command
      if (![...record.open.keys()].some((filter) => takes(filter, topic)))
        this.accuse(
          'readers get what they asked for',
          `${client.options.name} got ${publisher}:${n} of ${topic ?? 'no topic'}, and takes ${[...record.open.keys()].join(' ')}`,
        )
    }
  }

  clientDelivered(client: ClientProcess, { publisher, n }: Delivery): void {
    if (client.options.topics === undefined) return
    const record = this.#of(client)
    const before = record.last.get(publisher) ?? 0
    if (n <= before)
      this.accuse(
        'readers of topics get each message once, in order',
        `${client.options.name} got ${publisher}:${n} after ${before}`,
      )
    record.last.set(publisher, n)
    record.got.add(entryKey(publisher, n))
  }

  /** To be called when the world is whole, with the log that all servers have. */
  judge({ entries }: ShadowLog): void {
    const { coverage, forks, retention } = this.run
    const counter = coverage.of('a subscriber gets the messages that its filters match', 'messages')
    for (const [client, { open, spans, got, missed }] of this.#records) {
      if (!client.isAlive) continue
      const [wanted, held] = [[...client.chosen], [...open.keys()].filter((filter) => filter !== undefined)]
      if (wanted.sort().join(' ') !== held.sort().join(' '))
        this.accuse(
          'servers know what clients choose',
          `${client.options.name} wants ${wanted.join(' ')}, and has ${held.join(' ')}`,
        )
      for (const { filter, from, had, to } of spans) {
        // A change of filters on an abandoned branch has no position in the final log.
        const [atStart, atEnd] = [forks.at(from), to && forks.at(to)]
        const last = atEnd === undefined ? (to?.index ?? Infinity) : atEnd.first - 1
        for (let index = atStart?.first ?? from.index + 1; index <= Math.min(last, entries.length); index++) {
          const { key, publisher, n, isActivity, topic } = entries[index - 1]!
          if (!isActivity || isRoom(topic) || !takes(filter, topic) || n <= (had.get(publisher) ?? 0))
            continue
          const excuse =
            missed.has(key) && retention.hasExpired(key)
              ? expiredWithGap
              : atStart && excuseOnEitherSide([atStart], key, index)
          if (!counter.checksUnless(excuse)) continue
          this.judged++
          if (!got.has(key))
            this.accuse(
              'readers of topics get everything that they chose',
              `${client.options.name} has not got ${key} of ${topic ?? 'no topic'} at ${index}; it takes ${filter ?? 'what has none'} after ${from.index}`,
            )
        }
      }
    }
  }

  #of(client: ClientProcess): Record {
    let record = this.#records.get(client)
    if (record === undefined) {
      record = {
        asked: [],
        open: new Map(),
        spans: [],
        got: new Set(),
        last: new Map(),
        missed: new Set(),
      }
      this.#records.set(client, record)
    }
    return record
  }
}

function begin({ open, spans, last }: Record, filter: string | undefined, from: Place): void {
  if (open.has(filter)) return
  const span: Span = { filter, from, had: new Map(last), to: undefined }
  open.set(filter, span)
  spans.push(span)
}

function end({ open }: Record, filter: string | undefined, to: Place): void {
  const span = open.get(filter)
  open.delete(filter)
  if (span !== undefined) span.to = to
}
