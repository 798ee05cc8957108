/** The messages that a reader asks for. Answers are cached. */
import type { Timestamp } from '@jwp/protocol'
import { TopicTree } from '../topic-tree.js'

export class Selection {
  readonly #tree = new TopicTree<true>()
  /** Every matching topic begins with this, which rejects most others quickly. */
  readonly #prefix: string
  readonly #floors = new Map<string, Timestamp>()

  /** @param hiddenUpTo of a matching topic (empty: broadcasts); Infinity hides all of it */
  constructor(
    readonly filters: readonly string[],
    readonly broadcasts: boolean,
    private readonly hiddenUpTo: (topic: string) => Timestamp,
  ) {
    for (const filter of filters) this.#tree.set(filter, true)
    this.#prefix = filters.length === 1 ? filters[0]!.replace(/\/?[+#].*/s, '') : ''
  }

  /** The topic's messages up to this timestamp are not selected. */
  floorOf(topic: string): Timestamp {
    if (topic === '' ? !this.broadcasts : !topic.startsWith(this.#prefix)) return Infinity
    let floor = this.#floors.get(topic)
    if (floor === undefined) {
      const matches = topic === '' || this.#tree.matchedBy(topic).length > 0
      this.#floors.set(topic, (floor = matches ? this.hiddenUpTo(topic) : Infinity))
    }
    return floor
  }

  /** The highest floor of the selected topics that were looked at. */
  get highestFloor(): Timestamp {
    let highest = 0
    for (const floor of this.#floors.values()) if (floor < Infinity) highest = Math.max(highest, floor)
    return highest
  }
}
