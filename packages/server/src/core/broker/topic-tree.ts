/** Values by topic or by filter, indexed by level, so that a lookup visits only what can match. */
import { isReservedTopic } from '@jwp/protocol'

interface Level<Value> {
  value: Value | undefined
  next: Map<string, Level<Value>> | undefined
}

export class TopicTree<Value> {
  readonly #root: Level<Value> = { value: undefined, next: undefined }

  set(name: string, value: Value): void {
    let level = this.#root
    for (const key of name.split('/')) {
      let below = level.next?.get(key)
      if (below === undefined)
        (level.next ??= new Map()).set(key, (below = { value: undefined, next: undefined }))
      level = below
    }
    level.value = value
  }

  delete(name: string): void {
    prune(this.#root, name.split('/'), 0)
  }

  /** In a tree of topics: the values of those that match, in no particular order. */
  *matching(filter: string): Generator<Value> {
    const keys = filter.split('/')
    const open: [Level<Value>, number][] = [[this.#root, 0]]
    for (let top = open.pop(); top !== undefined; top = open.pop()) {
      const [level, k] = top
      const key = keys[k]
      // `#` also matches the parent level.
      if ((key === undefined || key === '#') && level.value !== undefined) yield level.value
      if (key === undefined || level.next === undefined) continue
      if (key === '+' || key === '#') {
        for (const [name, below] of level.next)
          if (level !== this.#root || !isReservedTopic(name)) open.push([below, key === '#' ? k : k + 1])
      } else if (level.next.has(key)) open.push([level.next.get(key)!, k + 1])
    }
  }

  /** In a tree of filters: the values of those that match this topic. */
  *matchedBy(topic: string): Generator<Value> {
    const keys = topic.split('/')
    const open: [Level<Value> | undefined, number][] = [[this.#root, 0]]
    for (let top = open.pop(); top !== undefined; top = open.pop()) {
      const [level, k] = top
      if (level === undefined) continue
      const takesWildcards = k > 0 || !isReservedTopic(topic)
      const rest = takesWildcards ? level.next?.get('#')?.value : undefined
      if (rest !== undefined) yield rest
      if (k < keys.length) {
        open.push([level.next?.get(keys[k]!), k + 1])
        if (takesWildcards) open.push([level.next?.get('+'), k + 1])
      } else if (level.value !== undefined) yield level.value
    }
  }
}

/** @returns whether the level is empty */
function prune<Value>(level: Level<Value>, keys: readonly string[], k: number): boolean {
  if (k === keys.length) level.value = undefined
  else {
    const below = level.next?.get(keys[k]!)
    if (below !== undefined && prune(below, keys, k + 1)) level.next!.delete(keys[k]!)
    if (level.next?.size === 0) level.next = undefined
  }
  return level.value === undefined && level.next === undefined
}
