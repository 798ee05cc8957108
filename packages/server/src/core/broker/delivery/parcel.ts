/**
 * What a stream releases in a turn: lines for all of its clients, and lines for those that take a topic. Clients that get
 * the same share one buffer, however many topics and clients there are.
 */
import type { ClientId } from '@jwp/protocol'
import type { Readers } from './topic-readers.js'

export interface Delivery {
  readonly clients: readonly ClientId[]
  readonly lines: readonly Uint8Array[]
  /** How many activities are among them. */
  readonly activities: number
}

/** Lines that not all get. */
interface Chosen {
  /** In the order of the log. */
  readonly place: number
  /** So many lines for all come before. */
  readonly after: number
  readonly lines: readonly Uint8Array[]
  readonly activities: number
}

export class Parcel {
  readonly #common: Uint8Array[] = []
  /** By the readers of each filter. */
  readonly #chosen = new Map<Readers, Chosen[]>()
  #places = 0
  #commonActivities = 0
  /** For whomever they are. */
  activities = 0

  /** @param activities how many are in these lines */
  addForAll(lines: readonly Uint8Array[], activities: number): void {
    for (const line of lines) this.#common.push(line)
    this.#commonActivities += activities
    this.activities += activities
  }

  /** @param readers a client that is among them several times gets the lines once */
  addFor(readers: readonly Readers[], lines: readonly Uint8Array[], activities: number): void {
    const chosen: Chosen = { place: this.#places++, after: this.#common.length, lines, activities }
    this.activities += activities
    for (const each of readers) {
      const before = this.#chosen.get(each)
      if (before === undefined) this.#chosen.set(each, [chosen])
      else before.push(chosen)
    }
  }

  /** Who of these gets what. */
  deliveriesTo(clients: Readers): Delivery[] {
    const lines = this.#common
    const activities = this.#commonActivities
    if (this.#chosen.size === 0)
      return this.#common.length === 0 ? [] : [{ clients: [...clients], lines, activities }]
    const takers = this.#takersAmong(clients)
    const members = new Map<Group, ClientId[]>()
    for (const [client, group] of takers) {
      const others = members.get(group)
      if (others === undefined) members.set(group, [client])
      else others.push(client)
    }
    const deliveries = [...members].map(([{ chosen }, some]): Delivery => ({
      clients: some,
      ...this.#linesOf(chosen),
    }))
    if (this.#common.length > 0 && takers.size < clients.size)
      deliveries.push({ clients: [...clients].filter((client) => !takers.has(client)), lines, activities })
    return deliveries
  }

  /** Those that get more than all get. The same filters lead to the same group. */
  #takersAmong(clients: Readers): Map<ClientId, Group> {
    const none = new Group([])
    const takers = new Map<ClientId, Group>()
    for (const [readers, chosen] of this.#chosen) {
      const [few, many] = readers.size < clients.size ? [readers, clients] : [clients, readers]
      for (const client of few)
        if (many.has(client)) takers.set(client, (takers.get(client) ?? none).with(readers, chosen))
    }
    return takers
  }

  #linesOf(lists: readonly (readonly Chosen[])[]): Omit<Delivery, 'clients'> {
    const chosen =
      lists.length === 1 ? lists[0]! : [...new Set(lists.flat())].sort((a, b) => a.place - b.place)
    const lines: Uint8Array[] = []
    let at = 0
    let activities = this.#commonActivities
    for (const { after, lines: own, activities: more } of chosen) {
      activities += more
      while (at < after) lines.push(this.#common[at++]!)
      for (const line of own) lines.push(line)
    }
    while (at < this.#common.length) lines.push(this.#common[at++]!)
    return { lines, activities }
  }
}

/** Clients that take the same of what this turn brings. */
class Group {
  readonly #next = new Map<Readers, Group>()

  constructor(readonly chosen: readonly (readonly Chosen[])[]) {}

  with(readers: Readers, chosen: readonly Chosen[]): Group {
    let next = this.#next.get(readers)
    if (next === undefined) this.#next.set(readers, (next = new Group([...this.chosen, chosen])))
    return next
  }
}
