/** External authentication, by a program, a web service, or the signature of a token. */
import type { ServerEffectOf, ServerInput } from '@jwp/server/core'
import PQueue from 'p-queue'
import type { AccountSource } from './account-source.js'
import { AnswerCache } from './answer-cache.js'
import { readAccount, type AccountAnswer } from './read-account.js'
import type { TokenReader } from './token-reader.js'

export interface ExternalAccountsOptions {
  /** The authentication backend, or undefined if users log in only with tokens. */
  readonly source: AccountSource | undefined
  /** Verifies tokens locally. If undefined, the backend checks them too. */
  readonly tokens: Pick<TokenReader, 'read' | 'renewKeys'> | undefined
  readonly withinMs: number
  readonly cacheMs: number
  readonly handle: (input: ServerInput) => void
  /** Called when the backend starts failing, and when it recovers. */
  readonly warn: (info: string) => void
}

type Question = ServerEffectOf<'ask-accounts'>['question']

/** The maximum number of concurrent requests, and so of `--auth-command` processes. */
const maxConcurrent = 4
/** The queue's limit. Further requests could not be answered before their clients time out. */
const maxWaiting = 256

export class ExternalAccounts {
  readonly #queue = new PQueue({ concurrency: maxConcurrent })
  readonly #cache: AnswerCache
  #isFailing = false

  constructor(private readonly options: ExternalAccountsOptions) {
    this.#cache = new AnswerCache(options.cacheMs)
  }

  get exist(): boolean {
    return (this.options.source ?? this.options.tokens) !== undefined
  }

  /** @throws Error when the text has no public key */
  renewKeys(text: string): void {
    this.options.tokens?.renewKeys(text)
  }

  ask({ job, question, isRenewal = false, maxAgeMs = Infinity }: ServerEffectOf<'ask-accounts'>): void {
    this.#answerTo(question, isRenewal ? Infinity : performance.now() - maxAgeMs)
      .then(
        (answer): ServerInput => ({ type: 'accounts-answered', job, answer }),
        (error: unknown): ServerInput => ({ type: 'job-failed', job, info: (error as Error).message }),
      )
      .then(this.options.handle)
      // A defect in the core must end the process loudly, not vanish in a promise.
      .catch((error: unknown) => {
        setImmediate(() => {
          throw error
        })
      })
  }

  end(): void {
    this.#queue.clear()
    this.options.source?.end()
  }

  /** Rejects with a message for the client. A cached answer serves only if it was given after `afterMs`. */
  async #answerTo(question: Question, afterMs: number): Promise<AccountAnswer> {
    const { source, tokens } = this.options
    const { username, token } = question
    if (token !== undefined && tokens !== undefined)
      return forName(username, await tokens.read(token, Date.now()))
    if (source === undefined)
      return {
        ok: false,
        info: `${username ?? 'this user'} is not registered: this cluster requires a token`,
      }
    return this.#askSource(source, question, afterMs)
  }

  async #askSource(source: AccountSource, question: Question, afterMs: number): Promise<AccountAnswer> {
    // The cache key includes the client's address, since the answer may depend on it.
    const digest = this.#cache.digestOf(JSON.stringify(question))
    const cached = (): AccountAnswer | undefined => this.#cache.find(digest, performance.now(), afterMs)
    const known = cached()
    if (known !== undefined) return known
    if (this.#queue.size >= maxWaiting) throw new Error('too many logins at once')
    const untilMs = performance.now() + this.options.withinMs
    return this.#queue.add(async () => {
      const meanwhile = cached()
      if (meanwhile !== undefined) return meanwhile
      // Skip expired requests, or a slow backend would serve only clients that have given up, and no login would
      // succeed.
      if (performance.now() > untilMs) throw new Error('the authentication backend timed out')
      return this.#askNow(source, question, digest)
    })
  }

  async #askNow(source: AccountSource, question: Question, digest: string): Promise<AccountAnswer> {
    // For a login with a token, require the response to name the user. Otherwise a backend that knows nothing of tokens
    // could approve the request as a login without a password.
    const asked = question.token === undefined ? question.username : undefined
    const read = (text: string): AccountAnswer => readAccount(text, asked)
    try {
      const answer = read(await source.ask(JSON.stringify(question), this.options.withinMs, read))
      this.#succeeded()
      this.#cache.keep(digest, answer, performance.now())
      return answer
    } catch (error) {
      this.#failed((error as Error).message)
      throw new Error('the authentication backend is unavailable', { cause: error })
    }
  }

  #succeeded(): void {
    if (!this.#isFailing) return
    this.#isFailing = false
    this.options.warn('the authentication backend has recovered')
  }

  /** Warns once per outage. */
  #failed(info: string): void {
    if (this.#isFailing) return
    this.#isFailing = true
    this.options.warn(`new logins are failing: the authentication backend is unavailable (${info})`)
  }
}

/** Rejects a token that belongs to a user other than the one that the client named. */
function forName(username: string | undefined, answer: AccountAnswer): AccountAnswer {
  if (!answer.ok || username === undefined || answer.username === username) return answer
  return {
    ok: false,
    // Clients of release 1e06946f recognise this text.
    info: `the token is not good: it is for a user other than ${username}`,
    code: 'bad-token',
    subcode: 'other-user',
  }
}
