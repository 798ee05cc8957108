/**
 * External authentication, performed by the shell (docs/operate/authentication.md). Users registered in the log keep
 * their passwords; all other names go to the provider.
 */
import { refusal, type Refusal } from '@jwp/protocol'
import type { ClientState, Member } from '../sessions/client-state.js'
import type { ServerOptions } from '../../options.js'
import type { Directory } from './directory.js'
import type { TurnTime } from '../../turn-time.js'
import type { AccountAnswer } from './account-answer.js'
import type { Jobs } from './jobs.js'
import type { LoginCredentials } from './login-request.js'
import type { MemberRights } from './member-rights.js'
import { whyNoName } from './name-rules.js'
import { outsideAccount } from './outside-user.js'
import type { Registration } from './registration.js'

export interface ExternalAccountsNeeds {
  readonly options: Pick<ServerOptions, 'outsideAccounts'>
  readonly time: TurnTime
  readonly directory: Pick<Directory, 'find' | 'isFree'>
  readonly memberRights: Pick<MemberRights, 'whyNot'>
  readonly registration: Pick<Registration, 'enterAgain'>
  readonly jobs: Pick<Jobs, 'askAccounts'>
}

export interface Applicant {
  readonly isRenewal?: boolean
  readonly isAlive: () => boolean
  readonly right: (member: Member) => void
  readonly wrong: (reason: Refusal) => void
  /** Temporarily unavailable; `info` says why. */
  readonly undecided: (info: string) => void
}

export class ExternalAccounts {
  readonly #needs: ExternalAccountsNeeds

  constructor(needs: ExternalAccountsNeeds) {
    this.#needs = needs
  }

  /** Whether the provider decides this login. */
  decide({ username, token }: LoginCredentials): boolean {
    const { options } = this.#needs
    return token !== undefined || (options.outsideAccounts === true && !this.#isRegistered(username))
  }

  check(
    {
      username,
      secret,
      token,
      clientId,
      maxAgeMs,
    }: LoginCredentials & { readonly clientId?: string | undefined },
    { addressGroup }: ClientState,
    asked: Applicant,
  ): void {
    const { options, jobs } = this.#needs
    if (options.outsideAccounts !== true)
      return asked.wrong(
        refusal('bad-credentials', 'this network knows no tokens: log in with a name and its secret'),
      )
    const question = {
      username: username === '' ? undefined : username,
      // Wrong tokens do not count against a name, so a password guess must not be sent with one.
      secret: token === undefined ? secret : undefined,
      token,
      address: addressGroup,
      ...(clientId !== undefined && clientId !== '' && { clientId }),
    }
    jobs.askAccounts(question, { isRenewal: asked.isRenewal === true, maxAgeMs }, (result) => {
      if (!asked.isAlive()) return
      if (result.type !== 'accounts-answered')
        return asked.undecided(result.type === 'job-failed' ? result.info : 'no answer')
      const member = this.#memberFrom(result.answer, secret)
      if ('code' in member) asked.wrong(member)
      else this.admit(member, asked)
    })
  }

  /**
   * The log keeps nothing for a deleted name until a registration marks where the next owner begins, so this publishes
   * one that matches no password.
   */
  admit(member: Member, asked: Omit<Applicant, 'wrong'>): void {
    const { directory, registration } = this.#needs
    const { username } = member
    if (!directory.isFree(username)) return asked.right(member)
    registration.enterAgain({ username, salt: outsideAccount, verifier: outsideAccount }, () => {
      if (!asked.isAlive()) return
      if (directory.isFree(username)) asked.undecided(`the account ${username} has just changed`)
      else asked.right(member)
    })
  }

  #isRegistered(username: string): boolean {
    const owner = this.#needs.directory.find(username)
    return owner !== undefined && owner.account !== outsideAccount
  }

  #memberFrom(answer: AccountAnswer, secret: string | undefined): Member | Refusal {
    const { memberRights, time } = this.#needs
    if (!answer.ok) return refusal(answer.code ?? 'bad-credentials', answer.info)
    const { username, rules, validMs, graceMs = 0 } = answer
    // Added by an operator, or registered before external authentication was enabled, possibly by someone else.
    if (this.#isRegistered(username))
      return refusal(
        'bad-credentials',
        `${username} is registered in this network: log in with the secret that it has here`,
      )
    const whyNot = whyNoName(username)
    if (whyNot !== undefined) return refusal('bad-name', `${username} ${whyNot}`)
    const member = {
      ...{ username, secret, verifier: undefined, account: outsideAccount, rules },
      ...(validMs === undefined ? {} : { untilMs: time.nowMs + validMs, graceMs }),
    }
    return memberRights.whyNot(member) ?? member
  }
}
