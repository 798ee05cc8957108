/** A Bloom filter of the levels of many topics. It rules out most filters that match none of them, without visiting them. */

const bitsPerTopic = 32

/** FNV-1a of a level, seeded with its position. */
function hashOf(position: number, name: string, from = 0, to = name.length): number {
  let hash = Math.imul(0x811c9dc5 ^ position, 0x01000193)
  for (let k = from; k < to; k++) hash = Math.imul(hash ^ name.charCodeAt(k), 0x01000193)
  return hash ^ (hash >>> 15)
}

/**
 * The Bloom filter keys of a topic or topic filter: one per literal level, and one for the number of levels unless it
 * ends in `#`.
 */
export function bloomKeysOf(name: string): number[] {
  const levels = name.split('/')
  const keys = levels.at(-1) === '#' ? [] : [hashOf(levels.length, '/')]
  for (const [k, level] of levels.entries()) if (level !== '+' && level !== '#') keys.push(hashOf(k, level))
  return keys
}

export class TopicBloomFilter {
  /** How many more topics fit before false positives become too frequent. */
  room: number
  readonly #words: Int32Array

  constructor(topics: Iterable<{ readonly topic: string }>, capacity: number) {
    this.room = capacity
    this.#words = new Int32Array(Math.max(1, (capacity * bitsPerTopic) / 32))
    for (const { topic } of topics) this.add(topic)
  }

  add(topic: string): void {
    this.room--
    // Sets the same keys as `bloomKeysOf`, without allocating arrays.
    let levels = 0
    for (let from = 0; from <= topic.length; levels++) {
      const slash = topic.indexOf('/', from)
      const to = slash === -1 ? topic.length : slash
      this.#set(hashOf(levels, topic, from, to))
      from = to + 1
    }
    this.#set(hashOf(levels, '/'))
  }

  /** False if the topic filter with these keys certainly matches none of the topics. */
  mayMatch(keys: readonly number[]): boolean {
    return keys.every((key) => (this.#words[this.#wordOf(key)]! & maskOf(key)) === maskOf(key))
  }

  #set(key: number): void {
    this.#words[this.#wordOf(key)]! |= maskOf(key)
  }

  #wordOf(key: number): number {
    return (key >>> 10) % this.#words.length
  }
}

/** Two bits of one word, so that a key costs one memory access. */
const maskOf = (key: number): number => (1 << (key & 31)) | (1 << ((key >>> 5) & 31))
