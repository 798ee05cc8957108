/**
 * Reads of the history are synchronous, so they should not wait for the disk. Where a file is read densely, this loads
 * its surroundings into the page cache, off the event loop. Replays move forwards, and copies backwards.
 */
import { open } from 'node:fs/promises'

const windowBytes = 2_097_152
/** Once this many bytes have been read from one `windowBytes` region of a file, the adjacent regions are prefetched. */
const denseBytes = 131_072
const maxRemembered = 64

interface Region {
  readonly name: string
  readonly window: number
  bytesRead: number
}

export class Prefetcher {
  /** The file regions that were recently read or prefetched, oldest first. */
  readonly #regions = new Map<string, Region>()
  /** Saves a lookup per message in a replay of one topic. */
  #last: Region | undefined
  #scratch: Buffer | undefined

  constructor(private readonly pathOf: (name: string) => string) {}

  noteRead(name: string, offset: number, length: number): void {
    const window = Math.floor(offset / windowBytes)
    if (this.#last?.window !== window || this.#last.name !== name)
      this.#last = this.#regions.get(keyOf(name, window)) ?? this.#remember(name, window)
    const before = this.#last.bytesRead
    this.#last.bytesRead += length
    if (before >= denseBytes || before + length < denseBytes) return
    for (const next of [window + 1, window - 1]) {
      if (next < 0 || this.#regions.has(keyOf(name, next))) continue
      this.#remember(name, next)
      // The read that needs these bytes reports any failure.
      this.#load(name, next).catch(() => undefined)
    }
  }

  #remember(name: string, window: number): Region {
    const region = { name, window, bytesRead: 0 }
    this.#regions.set(keyOf(name, window), region)
    if (this.#regions.size > maxRemembered) this.#regions.delete(this.#regions.keys().next().value!)
    return region
  }

  async #load(name: string, window: number): Promise<void> {
    const file = await open(this.pathOf(name))
    const scratch = (this.#scratch ??= Buffer.allocUnsafeSlow(windowBytes))
    await file.read(scratch, 0, windowBytes, window * windowBytes).finally(() => file.close())
  }
}

const keyOf = (name: string, window: number): string => `${window} ${name}`
