/** The events of one stream in one turn. Clients that get the same events share one delivery, and so one buffer. */
import type { ClientId } from '@jwp/protocol'
import type { StreamItem } from '../common/stream-event.js'
import type { Readers } from '../sessions/topic-readers.js'

export interface Delivery {
  readonly clients: readonly ClientId[]
  readonly events: readonly StreamItem[]
}

/** An event for the subscribers of some filters. */
interface TargetedEvent {
  /** Sort key: log order. */
  readonly order: number
  /** The number of events addressed to all clients that precede this event. */
  readonly after: number
  readonly event: StreamItem
}

export class EventBuffer {
  readonly #common: StreamItem[] = []
  readonly #targeted = new Map<Readers, TargetedEvent[]>()
  #count = 0
  /** Total number of messages. */
  activities = 0

  addForAll(event: StreamItem): void {
    this.#common.push(event)
    this.activities += event.run?.count ?? 0
  }

  /** @param readers a client in several of these sets gets the event once */
  addFor(readers: readonly Readers[], event: StreamItem): void {
    const chosen: TargetedEvent = { order: this.#count++, after: this.#common.length, event }
    this.activities += event.run?.count ?? 0
    for (const each of readers) {
      const before = this.#targeted.get(each)
      if (before === undefined) this.#targeted.set(each, [chosen])
      else before.push(chosen)
    }
  }

  deliveriesTo(clients: Readers): Delivery[] {
    const events = this.#common
    if (this.#targeted.size === 0) return events.length === 0 ? [] : [{ clients: [...clients], events }]
    const groups = this.#groupByFilters(clients)
    const members = new Map<Group, ClientId[]>()
    groups.forEach((group, client) => {
      const others = members.get(group)
      if (others === undefined) members.set(group, [client])
      else others.push(client)
    })
    const deliveries: Delivery[] = []
    members.forEach((some, group) =>
      deliveries.push({ clients: some, events: this.#eventsOf(targetedEventsOf(group)) }),
    )
    if (events.length > 0 && groups.size < clients.size)
      deliveries.push({ clients: [...clients].filter((client) => !groups.has(client)), events })
    return deliveries
  }

  /** Groups the clients that get more than the common events by their matching filters. */
  #groupByFilters(clients: Readers): Map<ClientId, Group> {
    const none = new Group()
    const groups = new Map<ClientId, Group>()
    this.#targeted.forEach((chosen, readers) => {
      const few = readers.size < clients.size ? readers : clients
      const many = few === readers ? clients : readers
      for (const client of few)
        if (many.has(client)) groups.set(client, (groups.get(client) ?? none).with(chosen))
    })
    return groups
  }

  #eventsOf(chosen: readonly TargetedEvent[]): StreamItem[] {
    if (this.#common.length === 0) return chosen.map(eventIn)
    const events: StreamItem[] = []
    let at = 0
    for (const { after, event } of chosen) {
      while (at < after) events.push(this.#common[at++]!)
      events.push(event)
    }
    while (at < this.#common.length) events.push(this.#common[at++]!)
    return events
  }
}

/** Clients that match the same filters in this turn: the filters of the group `before`, plus one more. */
class Group {
  /**
   * The last result of `with`. Caching one is enough, since all subscribers of one filter are visited before those of
   * the next.
   */
  #latest: Group | undefined

  constructor(
    readonly before?: Group,
    readonly chosen?: readonly TargetedEvent[],
  ) {}

  with(chosen: readonly TargetedEvent[]): Group {
    return this.#latest?.chosen === chosen ? this.#latest : (this.#latest = new Group(this, chosen))
  }
}

const eventIn = ({ event }: TargetedEvent): StreamItem => event

/** The events for a group, in log order and without duplicates. */
function targetedEventsOf(group: Group): readonly TargetedEvent[] {
  if (group.before!.chosen === undefined) return group.chosen!
  const all: TargetedEvent[] = []
  for (let at = group; at.chosen !== undefined; at = at.before!) for (const one of at.chosen) all.push(one)
  return all.sort((a, b) => a.order - b.order).filter((one, k) => k === 0 || one !== all[k - 1])
}
