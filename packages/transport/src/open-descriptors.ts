/** How many descriptors this process has open, found cheaply however many they are. */
import { readdirSync, statSync } from 'node:fs'
import { performance } from 'node:perf_hooks'

/** A listing of 8,000 descriptors stops the process for 8 ms. */
const listedEveryMs = 60_000

/** Access to the folder that has one file per open descriptor. */
export interface DescriptorFolder {
  readonly size: () => number
  readonly list: () => readonly string[]
}

const ofThisProcess: DescriptorFolder = {
  size: () => statSync('/proc/self/fd').size,
  list: () => readdirSync('/proc/self/fd'),
}

export class OpenDescriptors {
  readonly #folder: DescriptorFolder
  readonly #nowMs: () => number
  #listed: { readonly count: number; readonly atMs: number } | undefined

  constructor(folder = ofThisProcess, nowMs = () => performance.now()) {
    this.#folder = folder
    this.#nowMs = nowMs
  }

  /** NaN if the system does not report it. Before Linux 6.2, the count may be up to a minute old. */
  count(): number {
    try {
      // Since Linux 6.2, the folder's size is the number of descriptors; before, it is 0.
      return this.#folder.size() || this.#countListed()
    } catch {
      return NaN
    }
  }

  #countListed(): number {
    const nowMs = this.#nowMs()
    if (this.#listed === undefined || nowMs - this.#listed.atMs >= listedEveryMs)
      // Subtract the descriptor that the listing itself uses.
      this.#listed = { count: this.#folder.list().length - 1, atMs: nowMs }
    return this.#listed.count
  }
}
