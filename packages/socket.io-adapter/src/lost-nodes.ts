/**
 * Tracks Socket.IO nodes that have disappeared from the presence room, but may still be running across a partition. A
 * node has certainly ended if it announced its shutdown, or if its own JWP server removed it from the room. Otherwise
 * that JWP server is unreachable too, and the node counts as running until a timeout.
 */
import type { Broadcast } from '@jwp/client'

const maxEnded = 1_000

export class LostNodes {
  readonly #lost = new Map<string, { readonly member: string; readonly timer: NodeJS.Timeout }>()
  /** The JWP server that published each room member. */
  readonly #servers = new Map<string, string>()
  /** The ids of members and nodes that have ended. Presence and the subscription report a leave in either order. */
  readonly #ended = new Set<string>()

  constructor(
    private readonly timeoutMs: number,
    private readonly onTimeout: () => void,
  ) {}

  get all(): Iterable<string> {
    return this.#lost.keys()
  }

  left(member: string, nodes: readonly string[]): void {
    for (const node of nodes) {
      if (this.#ended.has(member) || this.#ended.has(node) || this.#lost.has(node)) continue
      const timer = setTimeout(() => {
        this.#lost.delete(node)
        this.#servers.delete(member)
        this.onTimeout()
      }, this.timeoutMs).unref()
      this.#lost.set(node, { member, timer })
    }
  }

  /** Takes the retained message of a member, or its removal. */
  observe({ topic = '', publisher, activity }: Broadcast): void {
    const member = topic.slice(topic.lastIndexOf('/') + 1)
    if ('state' in activity) {
      this.#servers.set(member, publisher)
      this.#ended.delete(member)
    } else {
      if (this.#servers.get(member) === publisher) this.ended(member)
      this.#servers.delete(member)
    }
  }

  ended(memberOrNode: string): void {
    if (this.#ended.add(memberOrNode).size > maxEnded) this.#ended.delete(this.#ended.values().next().value!)
    for (const [node, { member }] of this.#lost)
      if (memberOrNode === node || memberOrNode === member) this.forget(node)
  }

  forget(node: string): void {
    clearTimeout(this.#lost.get(node)?.timer)
    this.#lost.delete(node)
  }
}
