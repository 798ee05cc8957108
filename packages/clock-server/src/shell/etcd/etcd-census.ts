/** Counts the members of etcd that answer, for the servers' reports of what the next failure would do. */
import type { EtcdMembers } from '@jwp/protocol/internal'

const everyMs = 2_000

export class EtcdCensus {
  #latest: EtcdMembers | undefined
  #nextMs = 0
  #silent = new Set<string>()

  /** @param probe resolves with why a member cannot serve a read, or with undefined if it can */
  constructor(
    private readonly endpoints: readonly string[],
    private readonly probe: (index: number) => Promise<string | undefined>,
    private readonly warn: (info: string) => void,
  ) {}

  /** Returns the last count, and starts the next if it is due. So etcd is probed only while a strict cluster asks. */
  latest(): EtcdMembers | undefined {
    if (performance.now() >= this.#nextMs) void this.#count()
    return this.#latest
  }

  async #count(): Promise<void> {
    const { endpoints } = this
    this.#nextMs = Infinity
    const faults = await Promise.all(endpoints.map((_, index) => this.probe(index)))
    const silent = new Set(endpoints.filter((_, index) => faults[index] !== undefined))
    for (const [index, endpoint] of endpoints.entries())
      if (silent.has(endpoint) && !this.#silent.has(endpoint))
        this.warn(`a member of etcd is out of service: ${faults[index]}`)
    this.#silent = silent
    const members = new Set(endpoints).size
    this.#latest = { members, answering: members - silent.size }
    this.#nextMs = performance.now() + everyMs
  }
}
