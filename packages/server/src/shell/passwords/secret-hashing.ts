/**
 * Computes salted scrypt verifiers off the event loop, at most two at a time, so that a burst of logins queues up
 * without delaying deliveries. Correct passwords are cached, so clients without tickets, such as MQTT devices, need no
 * hash at every login.
 */
import { createHmac, randomBytes } from 'node:crypto'
import PQueue from 'p-queue'
import type { ServerEffectOf, ServerInput } from '@jwp/server/core'
import { isFastSalt } from '../../core/broker/accounts/fast-hash.js'
import { isSameVerifier, verifierOf } from './scrypt.js'

type Check = ServerEffectOf<'check-secret'>

const saltBytes = 16
/**
 * The queue's limit. Further requests are refused at once: they would miss their deadline, and their hashes would be
 * wasted.
 */
const maxWaiting = 256
/**
 * A new password that has queued for this long, half the login timeout, is refused. Otherwise a temporarily slow machine
 * would hash only for clients that have given up, and no registration would succeed.
 */
const longestWaitMs = 5_000
/** The limit on cached passwords, at about 200 bytes each. */
const maxCached = 10_000

export class SecretHashing {
  readonly #queue = new PQueue({ concurrency: 2 })
  /** The cache holds HMACs of verifier and password. Their key is local to this process. */
  readonly #key = randomBytes(32)
  /** The HMACs of correct passwords by verifier, least recently used first. */
  readonly #correctMacs = new Map<string, string>()
  /** Concurrent checks of the right password share a hash. */
  readonly #pending = new Map<string, Promise<boolean>>()
  #computed = 0

  constructor(
    private readonly done: (input: ServerInput) => void,
    private readonly nowMs = () => performance.now(),
  ) {}

  get waiting(): number {
    return this.#queue.size
  }

  /** How often scrypt has run. */
  get computed(): number {
    return this.#computed
  }

  hash({ job, secret, salt: given }: ServerEffectOf<'hash-secret'>): void {
    const salt = given ?? randomBytes(saltBytes).toString('hex')
    const hash = async (): Promise<ServerInput> => {
      const verifier = (await this.#compute(secret, salt)).toString('hex')
      // Cache the password as correct only if it is a new one. If the caller supplied the salt, the password comes from
      // a login attempt and may be wrong.
      if (given === undefined) this.#keep(verifier, this.#macOf(verifier, secret))
      return { type: 'secret-hashed', job, salt, verifier, ticket: newTicket() }
    }
    this.#answer(job, isFastSalt(salt) ? hash() : this.#enqueue(hash))
  }

  check(check: Check): void {
    const { job } = check
    const checked = this.#isCorrect(check).then((ok): ServerInput => ({
      type: 'secret-checked',
      job,
      ok,
      ...(ok && { ticket: newTicket() }),
    }))
    this.#answer(job, checked)
  }

  /**
   * Checks a password against the cache, or else by hashing it. A cache hit resolves before the next socket is read, so
   * such logins do not accumulate towards the limit on concurrent logins.
   */
  async #isCorrect(check: Check): Promise<boolean> {
    const { secret, verifier, isProven = false } = check
    // A random password needs no cache, and would only evict those that do.
    if (isProven && isFastSalt(check.salt)) return true
    const mac = this.#macOf(verifier, secret)
    const isKnown = isProven || this.#correctMacs.get(verifier) === mac
    // Evict the cached password after a wrong guess. Otherwise only the right guess would be answered at once, and an
    // attacker could rule out the others without waiting for their hashes.
    if (!isKnown) this.#correctMacs.delete(verifier)
    const isCorrect = isKnown || (await this.#hashOrJoin(check, mac))
    if (isCorrect) this.#keep(verifier, mac)
    return isCorrect
  }

  async #hashOrJoin({ secret, salt, verifier }: Check, mac: string): Promise<boolean> {
    const hash = (): Promise<boolean> =>
      this.#enqueue(
        async () =>
          this.#correctMacs.get(verifier) === mac ||
          isSameVerifier(await this.#compute(secret, salt), verifier),
        // The core's login queue lets few checks through at a time, so they are never far behind.
        Infinity,
      )
    const pending = this.#pending.get(mac)
    if (pending !== undefined) return (await pending) || hash()
    const own = hash().finally(() => this.#pending.delete(mac))
    this.#pending.set(mac, own)
    return own
  }

  #keep(verifier: string, mac: string): void {
    this.#correctMacs.delete(verifier)
    this.#correctMacs.set(verifier, mac)
    const [oldest] = this.#correctMacs.keys()
    if (this.#correctMacs.size > maxCached) this.#correctMacs.delete(oldest!)
  }

  #compute(password: string, salt: string): Promise<Buffer> {
    if (!isFastSalt(salt)) this.#computed++
    return verifierOf(password, salt)
  }

  #macOf(verifier: string, password: string): string {
    return createHmac('sha256', this.#key).update(`${verifier} ${password}`).digest('base64')
  }

  #enqueue<Result>(work: () => Promise<Result>, waitMs = longestWaitMs): Promise<Result> {
    const refuse = (): Promise<never> => Promise.reject(new Error('too many logins at once'))
    if (this.#queue.size >= maxWaiting) return refuse()
    const untilMs = this.nowMs() + waitMs
    return this.#queue.add(() => (this.nowMs() > untilMs ? refuse() : work()))
  }

  #answer(job: number, result: Promise<ServerInput>): void {
    result
      .catch((error: unknown): ServerInput => ({ type: 'job-failed', job, info: (error as Error).message }))
      .then(this.done)
      .catch(rethrowLater)
  }
}

const newTicket = (): string => randomBytes(32).toString('base64url')

/** A defect in the core must end the process loudly, not vanish in a promise. */
function rethrowLater(error: unknown): void {
  setImmediate(() => {
    throw error
  })
}
