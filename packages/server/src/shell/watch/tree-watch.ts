/** Samples the cluster once for all watchers. Without a watcher, no server is polled. */
import { treeChange, type TreeSample } from '@jwp/protocol'

export interface TreeWatchNeeds {
  readonly look: () => Promise<TreeSample>
  /** The minimum interval between samples. */
  readonly everyMs: number
  /** Called when the last watcher has left. */
  readonly rest?: (() => void) | undefined
}

/** @param change the change as JSON, encoded once for all watchers */
type Watcher = (change: string) => void

export class TreeWatch {
  readonly #watchers = new Set<Watcher>()
  #last: TreeSample | undefined
  #timer: NodeJS.Timeout | undefined
  #isSampling = false

  constructor(private readonly needs: TreeWatchNeeds) {}

  get count(): number {
    return this.#watchers.size
  }

  /**
   * @param watcher gets the whole tree first, and then the changes
   * @returns a function that removes the watcher
   */
  follow(watcher: Watcher): () => void {
    this.#watchers.add(watcher)
    if (this.#last !== undefined) watcher(JSON.stringify(treeChange(undefined, this.#last)))
    if (this.#timer === undefined && !this.#isSampling) void this.#sample()
    return () => {
      this.#watchers.delete(watcher)
    }
  }

  end(): void {
    clearTimeout(this.#timer)
    this.#watchers.clear()
    this.needs.rest?.()
  }

  async #sample(): Promise<void> {
    this.#timer = undefined
    if (this.#watchers.size === 0) {
      this.#last = undefined
      this.needs.rest?.()
      return
    }
    this.#isSampling = true
    const begunMs = performance.now()
    const sample = await this.needs.look()
    this.#isSampling = false
    const change = JSON.stringify(treeChange(this.#last, sample))
    this.#last = sample
    for (const watcher of this.#watchers) watcher(change)
    const restMs = this.needs.everyMs - (performance.now() - begunMs)
    this.#timer = setTimeout(() => void this.#sample(), Math.max(0, restMs)).unref()
  }
}
