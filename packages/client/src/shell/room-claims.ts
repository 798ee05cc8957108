/** Which handles have joined each room. The connection stays a member until the last of them has left. */

export class RoomClaims {
  /** By topic and claimant, the number of `set` calls that have not failed. */
  readonly #byTopic = new Map<string, Map<object, { count: number }>>()

  /** Records a `set` call. @returns a function to call if it fails */
  add(topic: string, claimant: object): () => void {
    const claims = this.#byTopic.get(topic) ?? new Map<object, { count: number }>()
    const claim = claims.get(claimant) ?? { count: 0 }
    claim.count++
    this.#byTopic.set(topic, claims.set(claimant, claim))
    return () => {
      if (--claim.count === 0 && claims.get(claimant) === claim) this.release(topic, claimant)
    }
  }

  /** @returns whether the room has no claim left */
  release(topic: string, claimant: object): boolean {
    const claims = this.#byTopic.get(topic)
    claims?.delete(claimant)
    if (claims?.size === 0) this.#byTopic.delete(topic)
    return !this.#byTopic.has(topic)
  }
}
