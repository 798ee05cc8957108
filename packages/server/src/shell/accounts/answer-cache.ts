/**
 * Caches successful authentications, since many clients reconnect at once when a server dies. Entries are keyed by an
 * HMAC of the request, so no secret is kept.
 */
import { createHmac, randomBytes } from 'node:crypto'
import type { AccountAnswer } from './read-account.js'

const maxAnswers = 10_000

export class AnswerCache {
  /** The HMAC key is random in each process, so a digest is useless elsewhere. */
  readonly #key = randomBytes(32)
  /** The cached answers by request digest, oldest first. */
  readonly #answers = new Map<string, { readonly answer: AccountAnswer; readonly sinceMs: number }>()

  constructor(private readonly lifetimeMs: number) {}

  digestOf(request: string): string {
    return createHmac('sha256', this.#key).update(request).digest('base64')
  }

  find(digest: string, nowMs: number, afterMs = -Infinity): AccountAnswer | undefined {
    const found = this.#answers.get(digest)
    if (found === undefined || found.sinceMs <= afterMs) return undefined
    const ageMs = nowMs - found.sinceMs
    const { answer } = found
    if (ageMs >= this.lifetimeMs) this.#answers.delete(digest)
    else if (!answer.ok || answer.validMs === undefined) return answer
    // An answer's validity counts from when it was given, so subtract its age.
    else if (answer.validMs > ageMs) return { ...answer, validMs: answer.validMs - ageMs }
    return undefined
  }

  /** Refusals are not cached: the account may have just been created. */
  keep(digest: string, answer: AccountAnswer, nowMs: number): void {
    this.#answers.delete(digest)
    if (!answer.ok || this.lifetimeMs === 0) return
    this.#answers.set(digest, { answer, sinceMs: nowMs })
    const [oldest] = this.#answers.keys()
    if (this.#answers.size > maxAnswers) this.#answers.delete(oldest!)
  }
}
