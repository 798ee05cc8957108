/**
 * Salted scrypt verifiers, off the event loop. Two at a time at most: a storm of logins waits in line, and deliveries
 * do not wait for it. A password that comes with its ticket (`scrypt-steps.ts`), or whose ticket this process has cached,
 * is checked at once.
 */
import { randomBytes, timingSafeEqual } from 'node:crypto'
import PQueue from 'p-queue'
import type { ServerEffectOf, ServerInput } from '@jwp/server/core'
import { verifierOf } from './passwords/scrypt-steps.js'
import { computeTicket } from './passwords/scrypt-threads.js'

type Check = ServerEffectOf<'check-secret'>

const saltBytes = 16
/**
 * When more than these wait, further ones are refused at once: they could not be served before their deadline, and a
 * hash for a client that has gone is wasted.
 */
const maxWaiting = 256
/**
 * The same for one that has waited for so long, in milliseconds: half of what a login has. On a machine that is slow for a
 * while, all hashes would else be made for clients that have given up, and nobody would get in any more.
 */
const longestWaitMs = 5_000
/** About 1.5 kB each. */
const maxCachedTickets = 10_000

export class SecretHashing {
  readonly #queue = new PQueue({ concurrency: 2 })
  readonly #done: (input: ServerInput) => void
  readonly #nowMs: () => number
  /** By verifier; the least recently used is first. */
  readonly #tickets = new Map<string, string>()
  #computed = 0

  constructor(done: (input: ServerInput) => void, nowMs = () => performance.now()) {
    this.#done = done
    this.#nowMs = nowMs
  }

  get waiting(): number {
    return this.#queue.size
  }

  /** How often scrypt has run. */
  get computed(): number {
    return this.#computed
  }

  hash({ job, secret, salt: given }: ServerEffectOf<'hash-secret'>): void {
    this.#run(job, async () => {
      const salt = given ?? randomBytes(saltBytes).toString('hex')
      const ticket = await this.#compute(secret, salt)
      const verifier = verifierOf(secret, Buffer.from(ticket, 'base64')).toString('hex')
      // With a given salt, the password is a login's and may be wrong.
      if (given === undefined) this.#cache(verifier, ticket)
      return { type: 'secret-hashed', job, salt, verifier, ticket }
    })
  }

  check(check: Check): void {
    const { job, secret, salt, verifier } = check
    const known = matches(check, check.ticket) ? check.ticket : this.#cachedTicket(check)
    // Before the next socket is read, so that such logins do not add up to the limit of concurrent ones per address.
    if (known !== undefined)
      return queueMicrotask(() => this.#done({ type: 'secret-checked', job, ok: true, ticket: known }))
    this.#run(job, async () => {
      const ticket = this.#cachedTicket(check) ?? (await this.#compute(secret, salt))
      if (!matches(check, ticket)) return { type: 'secret-checked', job, ok: false }
      this.#cache(verifier, ticket)
      return { type: 'secret-checked', job, ok: true, ticket }
    })
  }

  #compute(password: string, salt: string): Promise<string> {
    this.#computed++
    return computeTicket({ password, salt })
  }

  /** A wrong password evicts the ticket. Otherwise the absence of a quick answer would test guesses without a hash. */
  #cachedTicket(check: Check): string | undefined {
    const ticket = this.#tickets.get(check.verifier)
    this.#tickets.delete(check.verifier)
    if (!matches(check, ticket)) return undefined
    this.#cache(check.verifier, ticket)
    return ticket
  }

  #cache(verifier: string, ticket: string): void {
    this.#tickets.set(verifier, ticket)
    const [oldest] = this.#tickets.keys()
    if (this.#tickets.size > maxCachedTickets) this.#tickets.delete(oldest!)
  }

  #run(job: number, work: () => Promise<ServerInput>): void {
    const refused = { type: 'job-failed', job, info: 'too many logins at once' } as const
    if (this.#queue.size >= maxWaiting) {
      setImmediate(() => {
        this.#done(refused)
      })
      return
    }
    const untilMs = this.#nowMs() + longestWaitMs
    this.#queue
      .add(async () => (this.#nowMs() > untilMs ? refused : work()))
      .catch((error: unknown): ServerInput => ({ type: 'job-failed', job, info: (error as Error).message }))
      .then((input) => {
        this.#done(input)
      }, rethrowLater)
  }
}

function matches({ secret, verifier }: Check, ticket: string | undefined): ticket is string {
  if (ticket === undefined) return false
  const expected = Buffer.from(verifier, 'hex')
  const actual = verifierOf(secret, Buffer.from(ticket, 'base64'))
  return expected.length === actual.length && timingSafeEqual(expected, actual)
}

/** A defect in the core must end the process loudly, not vanish in a promise. */
function rethrowLater(error: unknown): void {
  setImmediate(() => {
    throw error
  })
}
