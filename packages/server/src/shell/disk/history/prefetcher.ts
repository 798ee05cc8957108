/**
 * Reads of chunks are synchronous, so they should not wait for the disk. Where a segment is read densely, this loads
 * its surroundings into the page cache, off the event loop. Replays move forwards, and copies backwards.
 */
import { open } from 'node:fs/promises'
import type { Location } from './rows.js'

const windowBytes = 2_097_152
/** Once this many bytes have been read from one `windowBytes` region of a file, the adjacent regions are prefetched. */
const denseBytes = 131_072
const maxRemembered = 64

export class Prefetcher {
  /** The file regions that were recently read or prefetched, oldest first, with the bytes read from each. */
  readonly #bytesRead = new Map<number, number>()
  #scratch: Buffer | undefined

  constructor(private readonly pathOf: (segment: number) => string) {}

  noteRead({ segment, offset }: Location, length: number): void {
    const window = Math.floor(offset / windowBytes)
    const before = this.#bytesRead.get(keyOf(segment, window)) ?? 0
    this.#remember(keyOf(segment, window), before + length)
    if (before >= denseBytes || before + length < denseBytes) return
    for (const next of [window + 1, window - 1]) {
      if (next < 0 || this.#bytesRead.has(keyOf(segment, next))) continue
      this.#remember(keyOf(segment, next), 0)
      // The read that needs these bytes reports any failure.
      this.#load(segment, next).catch(() => undefined)
    }
  }

  #remember(key: number, bytes: number): void {
    this.#bytesRead.set(key, bytes)
    if (this.#bytesRead.size > maxRemembered) this.#bytesRead.delete(this.#bytesRead.keys().next().value!)
  }

  async #load(segment: number, window: number): Promise<void> {
    const file = await open(this.pathOf(segment))
    const scratch = (this.#scratch ??= Buffer.allocUnsafeSlow(windowBytes))
    await file.read(scratch, 0, windowBytes, window * windowBytes).finally(() => file.close())
  }
}

/** Offsets have 32 bits. */
const keyOf = (segment: number, window: number): number => segment * (2 ** 32 / windowBytes) + window
