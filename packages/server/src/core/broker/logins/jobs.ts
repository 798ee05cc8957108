/** Asynchronous work done by the shell: hashing and external authentication. Each job is answered once. */
import type { Platform } from '@jwp/protocol'
import type { AccountQuestion, AccountAnswer } from '../accounts/account-answer.js'
import { fastVerifierOf, isFastSalt } from '../accounts/fast-hash.js'
import { equalInConstantTime } from '../../base/equal-in-constant-time.js'
import type { Effects } from '../../base/outbox.js'

export type JobResult =
  /** `salt` and `verifier` are hex. `ticket`: a fresh random token, for the client's next login. */
  | {
      readonly type: 'secret-hashed'
      readonly job: number
      readonly salt: string
      readonly verifier: string
      readonly ticket?: string
    }
  | { readonly type: 'secret-checked'; readonly job: number; readonly ok: boolean; readonly ticket?: string }
  /** From the external authentication provider. */
  | { readonly type: 'accounts-answered'; readonly job: number; readonly answer: AccountAnswer }
  /** The job failed without side effects. */
  | { readonly type: 'job-failed'; readonly job: number; readonly info: string }

export type JobEffect =
  /** Hash this password with the given hex salt, or with a fresh one. Answered by `secret-hashed` or `job-failed`. */
  | {
      readonly type: 'hash-secret'
      readonly job: number
      readonly secret: string
      readonly salt: string | undefined
    }
  /** Answered by `secret-checked` or `job-failed`. */
  | {
      readonly type: 'check-secret'
      readonly job: number
      readonly secret: string
      readonly salt: string
      readonly verifier: string
      /** The client's ticket or the fast hash has proved that the secret is right. The job only yields a new ticket. */
      readonly isProven?: boolean
    }
  /** Ask the external provider to authenticate this client. Answered by `accounts-answered` or `job-failed`. */
  | {
      readonly type: 'ask-accounts'
      readonly job: number
      readonly question: AccountQuestion
      /** Bypass the cache, since a cached answer would not extend the login. */
      readonly isRenewal?: boolean
      /** A cached answer must be younger than this. */
      readonly maxAgeMs?: number | undefined
    }

export const whyNoHash = (result: JobResult): string =>
  result.type === 'job-failed' ? result.info : 'no hash'

export class Jobs {
  readonly #waiting = new Map<number, (result: JobResult) => void>()
  #next = 1

  constructor(
    private readonly needs: {
      readonly outbox: Effects<JobEffect>
      readonly platform: Pick<Platform, 'sha256Hex'>
    },
  ) {}

  /** `salt` in hex; undefined: generate one. */
  hashSecret(secret: string, salt: string | undefined, done: (result: JobResult) => void): void {
    const job = this.#start(done)
    this.needs.outbox.push({ type: 'hash-secret', job, secret, salt })
  }

  /**
   * A wrong random password is answered before this returns. It is thereby counted before the next login is looked at,
   * so the limit on guesses holds however many arrive at once.
   */
  checkSecret(
    { secret }: { readonly secret: string },
    { salt, verifier }: { salt: string; verifier: string },
    done: (result: JobResult) => void,
    isProven = false,
  ): void {
    const job = this.#start(done)
    const isFast = isFastSalt(salt)
    if (
      isFast &&
      !isProven &&
      !equalInConstantTime(fastVerifierOf(this.needs.platform, secret, salt), verifier)
    )
      return this.finished({ type: 'secret-checked', job, ok: false })
    this.needs.outbox.push({
      type: 'check-secret',
      job,
      secret,
      isProven: isProven || isFast,
      salt,
      verifier,
    })
  }

  askAccounts(
    question: AccountQuestion,
    freshness: { readonly isRenewal: boolean; readonly maxAgeMs: number | undefined },
    done: (result: JobResult) => void,
  ): void {
    const job = this.#start(done)
    this.needs.outbox.push({ type: 'ask-accounts', job, question, ...freshness })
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
