/** The events of one stream in one turn. Clients that get the same events share one delivery, and so one buffer. */
import type { ClientId } from '@jwp/protocol'
import type { StreamItem } from '../common/stream-event.js'
import type { Readers } from '../sessions/topic-readers.js'

export interface Delivery {
  readonly clients: readonly ClientId[]
  readonly events: readonly StreamItem[]
}

/** An event for the subscribers of some filters. */
interface Chosen {
  /** Sort key: log order. */
  readonly order: number
  /** Number of common events that precede it. */
  readonly after: number
  readonly event: StreamItem
}

export class EventBuffer {
  readonly #common: StreamItem[] = []
  readonly #chosen = new Map<Readers, Chosen[]>()
  #count = 0
  /** Total number of messages. */
  activities = 0

  addForAll(event: StreamItem): void {
    this.#common.push(event)
    this.activities += event.run?.count ?? 0
  }

  /** @param readers a client in several of these sets gets the event once */
  addFor(readers: readonly Readers[], event: StreamItem): void {
    const chosen: Chosen = { order: this.#count++, after: this.#common.length, event }
    this.activities += event.run?.count ?? 0
    for (const each of readers) {
      const before = this.#chosen.get(each)
      if (before === undefined) this.#chosen.set(each, [chosen])
      else before.push(chosen)
    }
  }

  deliveriesTo(clients: Readers): Delivery[] {
    const events = this.#common
    if (this.#chosen.size === 0) return events.length === 0 ? [] : [{ clients: [...clients], events }]
    const takers = this.#takersAmong(clients)
    const members = new Map<Group, ClientId[]>()
    takers.forEach((group, client) => {
      const others = members.get(group)
      if (others === undefined) members.set(group, [client])
      else others.push(client)
    })
    const deliveries: Delivery[] = []
    members.forEach((some, group) =>
      deliveries.push({ clients: some, events: this.#eventsOf(chosenFor(group)) }),
    )
    if (events.length > 0 && takers.size < clients.size)
      deliveries.push({ clients: [...clients].filter((client) => !takers.has(client)), events })
    return deliveries
  }

  /** Groups the clients that get more than the common events by their matching filters. */
  #takersAmong(clients: Readers): Map<ClientId, Group> {
    const none = new Group()
    const takers = new Map<ClientId, Group>()
    this.#chosen.forEach((chosen, readers) => {
      const few = readers.size < clients.size ? readers : clients
      const many = few === readers ? clients : readers
      for (const client of few)
        if (many.has(client)) takers.set(client, (takers.get(client) ?? none).with(chosen))
    })
    return takers
  }

  #eventsOf(chosen: readonly Chosen[]): StreamItem[] {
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
  /** All subscribers of one filter are visited before those of the next, so only the latest branch is asked for again. */
  #latest: Group | undefined

  constructor(
    readonly before?: Group,
    readonly chosen?: readonly Chosen[],
  ) {}

  with(chosen: readonly Chosen[]): Group {
    return this.#latest?.chosen === chosen ? this.#latest : (this.#latest = new Group(this, chosen))
  }
}

const eventIn = ({ event }: Chosen): StreamItem => event

/** The events for a group, in log order and without duplicates. */
function chosenFor(group: Group): readonly Chosen[] {
  if (group.before!.chosen === undefined) return group.chosen!
  const all: Chosen[] = []
  for (let at = group; at.chosen !== undefined; at = at.before!) for (const one of at.chosen) all.push(one)
  return all.sort((a, b) => a.order - b.order).filter((one, k) => k === 0 || one !== all[k - 1])
}
