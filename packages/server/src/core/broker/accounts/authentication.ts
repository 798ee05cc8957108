/**
 * Checks a name and a secret. The directory mostly has the answer. If a name is not in it yet, the log and all
 * branches of the tree are asked. So a registration that was made anywhere a moment ago counts, and a server that
 * lags or is cut off accepts users that its neighbours know.
 */
import { accountOf, refusal, type RegisterBody, type Refusal } from '@jwp/protocol'
import type { LevelGate } from '../../replication/log/level-gate.js'
import type { User } from './directory.js'
import { LoginInquiry, type Finding, type LoginInquiryNeeds } from './login-inquiry.js'
import { whyNoName } from './name-rules.js'
import type { JobResult, Jobs } from './jobs.js'
import { banned } from './member-rights.js'
import type { ProvisionalAccounts } from './provisional-accounts.js'

export interface AuthenticationNeeds extends LoginInquiryNeeds {
  readonly provisional: Pick<ProvisionalAccounts, 'drop' | 'find'>
  readonly jobs: Pick<Jobs, 'checkSecret' | 'hashSecret'>
  readonly levelGate: Pick<LevelGate, 'mayOccur'>
}

/** Of an account, what a session is known by. */
export interface Proof {
  readonly verifier: string
  readonly account: string
  /** Spares the hash at the client's next login. */
  readonly ticket?: string | undefined
}

export interface Credentials {
  readonly username: string
  readonly secret: string
  readonly ticket?: string | undefined
  /** Whether the client still waits for the answer. */
  readonly isAlive: () => boolean
  /** The pair is right. */
  readonly right: (proof: Proof) => void
  /** It is not, as far as this server knows, and whether there is such a name. Said once, before any answer. */
  readonly failed: (isThere: boolean) => void
  /** The user may not log in. */
  readonly refused: (reason: Refusal) => void
  /** No answer can be given now; `info` says why. */
  readonly undecided: (info: string) => void
}

export class Authentication {
  readonly #needs: AuthenticationNeeds

  constructor(needs: AuthenticationNeeds) {
    this.#needs = needs
  }

  /** What can be said of a name at once; undefined: the secret must be looked at. */
  whyNot(username: string): Refusal | undefined {
    // Names that were registered before there were rules stay good.
    const whyNot = this.#needs.directory.find(username) === undefined ? whyNoName(username) : undefined
    return whyNot === undefined
      ? undefined
      : refusal('bad-name', `${username} is not registered, and ${whyNot}`)
  }

  check(asked: Credentials): void {
    const { directory, provisional } = this.#needs
    const user = directory.find(asked.username)
    const heard = provisional.find(asked.username)
    if (user !== undefined) this.#checkRegistered(asked, user)
    else if (heard !== undefined) this.#checkHeard(asked, heard)
    else this.#inquire(asked)
  }

  /** @param isLast all that the log knew when the secret was found wrong has been applied */
  #checkRegistered(asked: Credentials, user: User, isLast = false): void {
    const { username, isAlive, right, refused, undecided } = asked
    this.#needs.jobs.checkSecret(asked, user, (result) => {
      if (!isAlive()) return
      if (result.type === 'job-failed') return undecided(result.info)
      const isRight = result.type === 'secret-checked' && result.ok
      if (!isRight && !isLast) asked.failed(true)
      if (!isRight && (isLast || !this.#maySecretsChange)) refused(wrongPassword(username))
      else if (!isRight) this.#askLog(asked, user)
      else if (user.ban !== undefined) refused(banned(user))
      else right({ verifier: user.verifier, account: user.account, ticket: ticketIn(result) })
    })
  }

  get #maySecretsChange(): boolean {
    return this.#needs.levelGate.mayOccur('account')
  }

  /** The secret may have been changed elsewhere a moment ago, and this server has not heard of it yet. */
  #askLog(asked: Credentials, before: User): void {
    const { barrier, directory } = this.#needs
    const passed = (): void => {
      const user = directory.find(asked.username)
      if (user === undefined) this.#inquire(asked)
      else if (user.verifier === before.verifier) asked.refused(wrongPassword(asked.username))
      else this.#checkRegistered(asked, user, true)
    }
    barrier.ask({ isAlive: asked.isAlive, passed })
  }

  /** A provisional account lets a user in, but keeps no user out. */
  #checkHeard(asked: Credentials, heard: RegisterBody): void {
    const { directory, provisional } = this.#needs
    const { username } = heard
    this.#needs.jobs.checkSecret(asked, heard, (result) => {
      if (!asked.isAlive()) return
      const user = directory.find(username)
      const isStillHeard = provisional.find(username)?.verifier === heard.verifier
      if (user !== undefined) this.#checkRegistered(asked, user)
      else if (result.type === 'secret-checked' && result.ok && isStillHeard)
        asked.right({ ...proofOf(heard), ticket: result.ticket })
      else this.#inquire(asked)
    })
  }

  #inquire(asked: Credentials): void {
    const { username, secret, isAlive } = asked
    new LoginInquiry(this.#needs, {
      ...{ username, secret, isAlive },
      decided: (finding) => this.#found(asked, finding),
    }).begin()
  }

  #found(asked: Credentials, finding: Finding): void {
    const { username, right, failed, refused, undecided } = asked
    const user = this.#needs.directory.find(username)
    // If the answers differ, the log decides.
    if (user !== undefined) return this.#checkRegistered(asked, user)
    switch (finding.found) {
      case 'account':
        return right({ ...proofOf(finding.account), ticket: finding.ticket })
      case 'other-secret':
        failed(true)
        return refused(wrongPassword(username))
      case 'no-answer':
        return undecided(finding.info)
      case 'in-log':
      case 'unknown':
        this.#needs.provisional.drop(username)
        failed(false)
        return refused(refusal('not-registered', `${username} is not registered`))
    }
  }
}

const wrongPassword = (username: string): Refusal =>
  refusal('bad-credentials', `wrong secret for ${username}`)

const ticketIn = (result: JobResult): string | undefined => ('ticket' in result ? result.ticket : undefined)

const proofOf = (account: RegisterBody): Proof => ({
  verifier: account.verifier,
  account: accountOf(account),
})
