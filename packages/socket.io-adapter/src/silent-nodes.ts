/**
 * Finds nodes whose host has fallen silent. Their JWP server keeps them in the presence room until its heartbeat timeout,
 * which is longer than a request waits. So a node that delays a request is probed, and left out if it does not answer.
 */
import { setTimeout as sleep } from 'node:timers/promises'

export const probeEveryMs = 1_000
/** Counted in probes that JWP has committed, so that neither an outage nor this node's own pause counts. */
const maxMissedProbes = 7

export class SilentNodes {
  readonly #silent = new Set<string>()
  /** How many probes each suspect has missed. */
  readonly #suspects = new Map<string, number>()
  #isProbing = false

  /** @param probe asks all nodes for an answer. It resolves once the question is committed */
  constructor(
    private readonly probe: () => Promise<unknown>,
    private readonly onSilent: () => void,
  ) {}

  has(node: string): boolean {
    return this.#silent.has(node)
  }

  /** The node has shown life, or has left. */
  forget(node: string): void {
    this.#suspects.delete(node)
    this.#silent.delete(node)
  }

  suspect(nodes: readonly string[]): void {
    for (const node of nodes) if (!this.#suspects.has(node)) this.#suspects.set(node, 0)
    if (!this.#isProbing) void this.#probeSuspects()
  }

  async #probeSuspects(): Promise<void> {
    this.#isProbing = true
    try {
      while (this.#suspects.size > 0) {
        await this.probe()
        if (this.#countMisses()) this.onSilent()
        await sleep(probeEveryMs, undefined, { ref: false })
      }
    } catch {
      // JWP is down or the adapter is closed, which the requests report.
      this.#suspects.clear()
    }
    this.#isProbing = false
  }

  /** @returns whether a node has become silent */
  #countMisses(): boolean {
    const { size } = this.#silent
    for (const [node, missed] of this.#suspects)
      if (missed < maxMissedProbes) this.#suspects.set(node, missed + 1)
      else if (this.#suspects.delete(node)) this.#silent.add(node)
    return this.#silent.size > size
  }
}
