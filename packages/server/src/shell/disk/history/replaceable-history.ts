/** The history of a running server. If its index proves corrupt, a repaired or an empty one takes its place. */
import { join } from 'node:path'
import type { Epoch, LogIndex, Timestamp } from '@jwp/protocol'
import type { Chunk, HistoryStore, HistoryWrite, ServerInput, TopicRecord } from '@jwp/server/core'
import { whyNoGrowth } from '../data-folder.js'
import { describeTrouble } from '../disk-trouble.js'
import { isDamage } from '../record.js'
import { historyFolder } from '../set-aside.js'
import type { HistoryCopy } from './history-copy.js'
import { replaceHistory, type OpenHistory, type OpenHistoryOptions } from './open-history.js'

export interface HistoryOwner {
  readonly handle: (input: ServerInput) => void
  readonly warn: (info: string) => void
}

export class ReplaceableHistory implements HistoryStore {
  readonly #options: OpenHistoryOptions
  #open: OpenHistory
  #owner: HistoryOwner | undefined
  /**
   * Describes the corruption found in the history store. It stays set until the server's core has been given a
   * replacement store.
   */
  #damage: string | undefined
  #replacing: Promise<void> | undefined
  /** No write has succeeded since the last replacement, so replacing the store again would not help. */
  #isUnproven = false
  /** Ensures that each store is closed only once. */
  #closing: Promise<void> | undefined

  constructor(options: OpenHistoryOptions, open: OpenHistory) {
    this.#options = options
    this.#open = open
  }

  /** Starts the background work. */
  start(owner: HistoryOwner): void {
    this.#owner = owner
    const open = this.#open
    if (open.warning !== undefined) owner.warn(open.warning)
    if (this.#damage !== undefined) return this.#lose(this.#damage)
    open.store.start({
      warn: owner.warn,
      onDamaged: (chunks) => this.#owner?.handle({ type: 'history-damaged', chunks }),
    })
    void open.failed.then((damage) => {
      if (open === this.#open) this.#lose(damage)
    })
  }

  get isLost(): boolean {
    return this.#damage !== undefined
  }

  get spareBytes(): number {
    return this.#open.store.spareBytes
  }

  get diskBytes(): number | undefined {
    return this.#open.store.diskBytes
  }

  get downtimeMs(): number {
    return this.#open.store.downtimeMs
  }

  state(): unknown {
    return this.#attempt(() => this.#open.store.state())
  }

  topics(): Iterable<readonly [string, TopicRecord]> {
    return this.#untilLost(this.#open.store.topics())
  }

  ofTopic(topic: string, timestamp: Timestamp, isBackward?: boolean): Iterable<Chunk> {
    return this.#untilLost(this.#open.store.ofTopic(topic, timestamp, isBackward))
  }

  ofEpoch(epoch: Epoch, to: LogIndex, isBackward?: boolean): Iterable<Chunk> {
    return this.#untilLost(this.#open.store.ofEpoch(epoch, to, isBackward))
  }

  read(chunk: Chunk): Uint8Array | 'damaged' | 'removed' {
    return this.#attempt(() => this.#open.store.read(chunk)) ?? 'removed'
  }

  copy(): HistoryCopy | undefined {
    return this.#attempt(() => this.#open.store.copy())
  }

  /**
   * Writes to the history. If the store is corrupt, the write is dropped, and the core later gets `history-replaced`.
   */
  write(write: HistoryWrite): void {
    if (this.isLost) return
    void this.#open.store.write(write).then(
      () => {
        this.#isUnproven = false
        if (!this.isLost) this.#owner?.handle({ type: 'history-stored' })
      },
      (error: unknown) => {
        if (this.isLost) return
        // A full disk can cause the same LMDB errors as corruption, so check that the file can grow before treating it
        // as corrupt.
        const folder = join(this.#options.path, historyFolder)
        if (isDamage(error) && !this.#isUnproven && whyNoGrowth(folder) === undefined)
          this.#lose(error.message)
        else this.#fail('write', error)
      },
    )
  }

  async close(): Promise<void> {
    this.#owner = undefined
    await this.#replacing
    await this.#close()
  }

  #close(): Promise<void> {
    return (this.#closing ??= this.#open.close())
  }

  #attempt<Result>(read: () => Result): Result | undefined {
    if (this.isLost) return undefined
    try {
      return read()
    } catch (error) {
      if (!isDamage(error)) throw error
      this.#lose(error.message)
      return undefined
    }
  }

  *#untilLost<Item>(items: Iterable<Item>): Generator<Item> {
    const iterator = items[Symbol.iterator]()
    const next = (): IteratorResult<Item> => iterator.next()
    for (let step = this.#attempt(next); step !== undefined && !step.done; step = this.#attempt(next))
      yield step.value
  }

  #lose(damage: string): void {
    this.#damage ??= damage
    if (this.#owner !== undefined) this.#replacing ??= this.#replace(this.#damage)
  }

  async #replace(damage: string): Promise<void> {
    try {
      await this.#close()
      this.#open = await replaceHistory(this.#options, damage)
    } catch (error) {
      return this.#fail('replace the corrupt index of', error)
    }
    this.#isUnproven = true
    this.#damage = this.#replacing = this.#closing = undefined
    const owner = this.#owner
    if (owner === undefined) return
    this.start(owner)
    owner.handle({ type: 'history-replaced' })
  }

  #fail(verb: string, error: unknown): void {
    const info = `cannot ${verb} the history in ${this.#options.path}: ${describeTrouble(error)}`
    this.#owner?.handle({ type: 'store-failed', info })
  }
}
