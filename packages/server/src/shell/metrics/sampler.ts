/** A figure that a query counts between turns, so that a scrape may not wait for it. */

/** A scrape waits this long for a count. A slower one serves the next scrape. */
const maxWaitMs = 250

export class Sampler<Figure> {
  #nextMs = 0
  #counting: Promise<void> | undefined

  /** @param restFactor a count is followed by a pause of this many times its duration, however often it is wanted */
  constructor(
    private readonly count: () => Promise<Figure>,
    public latest: Figure,
    private readonly restFactor: number,
  ) {}

  /** Starts a count if one is due, and waits briefly for it. */
  async refresh(): Promise<void> {
    if (performance.now() < this.#nextMs) return
    let timer: NodeJS.Timeout | undefined
    this.#counting ??= this.#sample()
    await Promise.race([this.#counting, new Promise((resolve) => (timer = setTimeout(resolve, maxWaitMs)))])
    clearTimeout(timer)
  }

  async #sample(): Promise<void> {
    const startMs = performance.now()
    // If the server is too busy for queries, the previous count stands.
    this.latest = await this.count().catch(() => this.latest)
    const endMs = performance.now()
    this.#nextMs = endMs + this.restFactor * (endMs - startMs)
    this.#counting = undefined
  }
}
