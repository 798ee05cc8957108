/**
 * Looks up a user who is not in the local log, by catching up with the log and asking all other servers in parallel.
 * Either can admit the client; "not registered" needs both.
 *
 * The servers are asked in two rounds: the first fetches the user's random salt, the second checks the resulting hash.
 * So neither the password nor an unsalted hash is sent.
 */
import { maxOfferedSalts, type RegisterBody } from '@jwp/protocol'
import type { Directory } from '../accounts/directory.js'
import type { Barrier } from '../common/barrier.js'
import { whyNoHash, type Jobs } from './jobs.js'
import type { LoginAnswer, LoginFlood } from './login-flood.js'

export type Finding =
  /** Some server knows these credentials. */
  | { readonly found: 'account'; readonly account: RegisterBody; readonly ticket: string | undefined }
  /** The local log has the user by now. */
  | { readonly found: 'in-log' }
  /** The user exists with a different password. */
  | { readonly found: 'other-secret' }
  /** Neither the local log nor any other server knows the user name. */
  | { readonly found: 'unknown' }
  /** Not all servers could be asked. */
  | { readonly found: 'no-answer'; readonly info: string }

export interface LoginInquiryNeeds {
  readonly barrier: Pick<Barrier, 'ask'>
  readonly loginFlood: Pick<LoginFlood, 'ask'>
  readonly directory: Pick<Directory, 'find'>
  readonly jobs: Pick<Jobs, 'hashSecret'>
}

export class LoginInquiry {
  readonly #triedSalts = new Set<string>()
  #cancelFlood: (() => void) | undefined
  /** The login ticket from the last password hash. */
  #ticket: string | undefined
  #hasPassed = false
  /** The result of asking all other servers, once they have answered. */
  #floodResult: Exclude<Finding, { found: 'account' | 'in-log' }> | undefined
  #isDecided = false

  constructor(
    private readonly needs: LoginInquiryNeeds,
    private readonly asked: { readonly username: string; readonly secret: string; isAlive(): boolean },
    private readonly decided: (finding: Finding) => void,
  ) {}

  begin(): void {
    const { barrier, loginFlood } = this.needs
    const { username } = this.asked
    barrier.ask({ isAlive: () => this.#isOpen, passed: () => this.#barrierPassed() })
    this.#cancelFlood = loginFlood.ask({ username }, (answer) => this.#nextRound(answer, undefined))
  }

  get #isOpen(): boolean {
    return !this.#isDecided && this.asked.isAlive()
  }

  #barrierPassed(): void {
    const { username } = this.asked
    this.#hasPassed = true
    if (this.needs.directory.find(username) !== undefined) this.#decide({ found: 'in-log' })
    else this.#conclude()
  }

  #nextRound({ account, salts, busy }: LoginAnswer, saltAsked: string | undefined): void {
    if (!this.#isOpen) return
    if (account !== undefined) return this.#decide({ found: 'account', account, ticket: this.#ticket })
    const salt = salts.find((offered) => !this.#triedSalts.has(offered))
    if (salt !== undefined && this.#triedSalts.size < maxOfferedSalts) return this.#askWith(salt)
    if (salts.length > 0 && !busy) this.#floodResult = { found: 'other-secret' }
    else if (busy) this.#floodResult = { found: 'no-answer', info: 'too many logins at once' }
    // A server knew this user in the first round, which fetched the salt, but none did in the second. The registration
    // must have been truncated, and is waiting to be logged again.
    else if (saltAsked !== undefined)
      this.#floodResult = { found: 'no-answer', info: 'the cluster is recovering from a failure' }
    else this.#floodResult = { found: 'unknown' }
    this.#conclude()
  }

  #askWith(salt: string): void {
    const { jobs, loginFlood } = this.needs
    const { username, secret } = this.asked
    this.#triedSalts.add(salt)
    jobs.hashSecret(secret, salt, (result) => {
      if (!this.#isOpen) return
      if (result.type !== 'secret-hashed') {
        this.#floodResult = { found: 'no-answer', info: whyNoHash(result) }
        return this.#conclude()
      }
      const { verifier } = result
      this.#ticket = result.ticket
      this.#cancelFlood = loginFlood.ask({ username, salt, verifier }, (answer) =>
        this.#nextRound(answer, salt),
      )
    })
  }

  #conclude(): void {
    const finding = this.#floodResult
    if (finding === undefined) return
    if (this.#hasPassed || finding.found === 'other-secret') this.#decide(finding)
  }

  #decide(finding: Finding): void {
    if (!this.#isOpen) return
    this.#isDecided = true
    this.#cancelFlood?.()
    this.decided(finding)
  }
}
