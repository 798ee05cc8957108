/** Asynchronous work done by the shell: hashing and external authentication. Each job is answered once. */
import type { ServerInputOf } from '../../inputs.js'
import type { Outbox } from '../../outbox.js'
import type { AccountQuestion } from './account-answer.js'

export type JobResult =
  | ServerInputOf<'secret-hashed'>
  | ServerInputOf<'secret-checked'>
  | ServerInputOf<'accounts-answered'>
  | ServerInputOf<'job-failed'>

export class Jobs {
  readonly #outbox: Outbox
  readonly #waiting = new Map<number, (result: JobResult) => void>()
  #next = 1

  constructor(outbox: Outbox) {
    this.#outbox = outbox
  }

  /** `salt` in hex; undefined: generate one. */
  hashSecret(secret: string, salt: string | undefined, done: (result: JobResult) => void): void {
    const job = this.#start(done)
    this.#outbox.push({ type: 'hash-secret', job, secret, salt })
  }

  checkSecret(
    { secret, ticket }: { readonly secret: string; readonly ticket?: string | undefined },
    account: { salt: string; verifier: string },
    done: (result: JobResult) => void,
    isProven = false,
  ): void {
    const job = this.#start(done)
    this.#outbox.push({
      type: 'check-secret',
      job,
      secret,
      ticket,
      isProven,
      salt: account.salt,
      verifier: account.verifier,
    })
  }

  askAccounts(
    question: AccountQuestion,
    freshness: { readonly isRenewal: boolean; readonly maxAgeMs: number | undefined },
    done: (result: JobResult) => void,
  ): void {
    const job = this.#start(done)
    this.#outbox.push({ type: 'ask-accounts', job, question, ...freshness })
  }

  finished(result: JobResult): void {
    const done = this.#waiting.get(result.job)
    this.#waiting.delete(result.job)
    done?.(result)
  }

  #start(done: (result: JobResult) => void): number {
    const job = this.#next++
    this.#waiting.set(job, done)
    return job
  }
}
