/**
 * Reads of the history are synchronous, so they should not wait for the disk. Where a file is read densely, this loads
 * its surroundings into the page cache, off the event loop. Replays move forwards, and copies backwards.
 */
import { open } from 'node:fs/promises'

const windowBytes = 2_097_152
/** Once this many bytes have been read from one `windowBytes` region of a file, the adjacent regions are prefetched. */
const denseBytes = 131_072
const maxRemembered = 64

export class Prefetcher {
  /** The file regions that were recently read or prefetched, oldest first, with the bytes read from each. */
  readonly #bytesRead = new Map<string, number>()
  #scratch: Buffer | undefined

  constructor(private readonly pathOf: (name: string) => string) {}

  noteRead(name: string, offset: number, length: number): void {
    const window = Math.floor(offset / windowBytes)
    const before = this.#bytesRead.get(keyOf(name, window)) ?? 0
    this.#remember(keyOf(name, window), before + length)
    if (before >= denseBytes || before + length < denseBytes) return
    for (const next of [window + 1, window - 1]) {
      if (next < 0 || this.#bytesRead.has(keyOf(name, next))) continue
      this.#remember(keyOf(name, next), 0)
      // The read that needs these bytes reports any failure.
      this.#load(name, next).catch(() => undefined)
    }
  }

  #remember(key: string, bytes: number): void {
    this.#bytesRead.set(key, bytes)
    if (this.#bytesRead.size > maxRemembered) this.#bytesRead.delete(this.#bytesRead.keys().next().value!)
  }

  async #load(name: string, window: number): Promise<void> {
    const file = await open(this.pathOf(name))
    const scratch = (this.#scratch ??= Buffer.allocUnsafeSlow(windowBytes))
    await file.read(scratch, 0, windowBytes, window * windowBytes).finally(() => file.close())
  }
}

const keyOf = (name: string, window: number): string => `${window} ${name}`
