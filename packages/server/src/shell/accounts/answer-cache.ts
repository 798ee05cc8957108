/**
 * Good answers, for a while: many clients come back at once when a server has died. Secrets are not kept, only their
 * traces.
 */
import { createHmac, randomBytes } from 'node:crypto'
import type { AccountAnswer } from './read-account.js'

const mostAnswers = 10_000

export class AnswerCache {
  /** New in each process: a trace is good for nothing elsewhere. */
  readonly #key = randomBytes(32)
  /** The oldest is first. */
  readonly #answers = new Map<string, { readonly answer: AccountAnswer; readonly sinceMs: number }>()

  constructor(private readonly lifetimeMs: number) {}

  traceOf(question: string): string {
    return createHmac('sha256', this.#key).update(question).digest('base64')
  }

  find(trace: string, nowMs: number, afterMs = -Infinity): AccountAnswer | undefined {
    const found = this.#answers.get(trace)
    if (found === undefined || found.sinceMs <= afterMs) return undefined
    const ageMs = nowMs - found.sinceMs
    const { answer } = found
    if (ageMs >= this.lifetimeMs) this.#answers.delete(trace)
    else if (!answer.ok || answer.validMs === undefined) return answer
    // What was to last for an hour lasts for an hour from the answer on.
    else if (answer.validMs > ageMs) return { ...answer, validMs: answer.validMs - ageMs }
    return undefined
  }

  /** Refusals are not cached: the account may have just been created. */
  keep(trace: string, answer: AccountAnswer, nowMs: number): void {
    this.#answers.delete(trace)
    if (!answer.ok || this.lifetimeMs === 0) return
    this.#answers.set(trace, { answer, sinceMs: nowMs })
    const [oldest] = this.#answers.keys()
    if (this.#answers.size > mostAnswers) this.#answers.delete(oldest!)
  }
}
