/**
 * A write-ahead journal for the minimal baseline servers. Data that arrives during one fsync is batched into the next
 * write and fsync.
 */
import { fdatasync, openSync, writevSync } from 'node:fs'

/** The file is overwritten from its start after this many bytes. */
const maxBytes = 268_435_456

export class Journal {
  readonly #file: number
  #position = 0
  #waiting: (readonly [bytes: Buffer, onStored: () => void])[] = []
  #isSyncing = false

  constructor(path: string) {
    this.#file = openSync(path, 'w')
  }

  append(bytes: Buffer, onStored: () => void): void {
    this.#waiting.push([bytes, onStored])
    this.#sync()
  }

  #sync(): void {
    if (this.#isSyncing || this.#waiting.length === 0) return
    const batch = this.#waiting
    this.#waiting = []
    this.#isSyncing = true
    if (this.#position > maxBytes) this.#position = 0
    const parts = batch.map(([bytes]) => bytes)
    this.#position += writevSync(this.#file, parts, this.#position)
    fdatasync(this.#file, (error) => {
      if (error !== null) throw error
      this.#isSyncing = false
      for (const [, onStored] of batch) onStored()
      this.#sync()
    })
  }
}
