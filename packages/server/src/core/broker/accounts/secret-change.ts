/**
 * PASSWD: a user changes their own password through a log entry. Applying it ends all sessions that used the old
 * password, except the requester's.
 */
import { anonymous, type AccountBody, type Platform, type RefusalCode } from '@jwp/protocol'
import type { ClientState, Member } from '../sessions/client-state.js'
import type { CommandOf } from '../commands.js'
import { InvalidCommand, valid } from '../invalid-command.js'
import type { Decisions } from '../sessions/decisions.js'
import { equalInConstantTime } from '../../equal-in-constant-time.js'
import type { ServerInputOf } from '../../inputs.js'
import type { LevelGate } from '../../replication/log/level-gate.js'
import type { OwnEntries } from '../../replication/log/own-entries.js'
import type { ServerOptions } from '../../options.js'
import type { Outbox } from '../../outbox.js'
import type { Amendments } from './amendments.js'
import type { TurnTime } from '../../turn-time.js'
import type { Jobs } from './jobs.js'
import type { LoginGuard } from './login-guard.js'
import { whyNoSecret } from './name-rules.js'
import { keptElsewhere } from './outside-user.js'
import type { Tickets } from './tickets.js'

export interface SecretChangeNeeds {
  readonly time: TurnTime
  readonly options: Pick<ServerOptions, 'timing'>
  readonly loginGuard: Pick<LoginGuard, 'failed' | 'whyNot'>
  readonly decisions: Pick<Decisions, 'begin' | 'end' | 'nextLines' | 'of'>
  readonly jobs: Pick<Jobs, 'hashSecret'>
  readonly amendments: Pick<Amendments, 'rowOf'>
  readonly levelGate: Pick<LevelGate, 'whyNot' | 'open'>
  readonly ownEntries: Pick<OwnEntries, 'publish'>
  readonly platform: Pick<Platform, 'encodeUtf8'>
  readonly outbox: Pick<Outbox, 'refused' | 'sendToClient'>
  readonly tickets: Pick<Tickets, 'announce' | 'rowOf'>
}

export class SecretChange {
  readonly #needs: SecretChangeNeeds

  constructor(needs: SecretChangeNeeds) {
    this.#needs = needs
  }

  /** @throws InvalidCommand */
  begin(client: ClientState, { passwords }: CommandOf<'change-password'>): void {
    const { member } = client
    if (member === undefined || member.username === anonymous)
      throw new InvalidCommand('PASSWD is for users with a secret: log in first')
    const { current, next: newSecret } = valid(passwords)
    const whyNot = this.#whyNot(client, member, current, newSecret)
    if (whyNot !== undefined) return this.#answer(client, whyNot)
    const { decisions, time, options, jobs } = this.#needs
    const { decideWithinMs } = options.timing
    const decision = {
      deadlineMs: time.nowMs + decideWithinMs,
      onDeadline: () => {
        const info = `not decided within ${decideWithinMs} ms: the new secret may still come into force`
        this.#decided(client, { command: 'PASSWD_FAILED', info, code: 'outcome-unknown' })
      },
    }
    decisions.begin(client, decision)
    jobs.hashSecret(newSecret, undefined, (result) => {
      if (decisions.of(client) !== decision) return
      if (result.type === 'secret-hashed') return this.#enter(client, newSecret, result)
      const why = result.type === 'job-failed' ? result.info : 'no hash'
      this.#decided(client, notChanged('unavailable', why))
    })
  }

  #whyNot(
    client: ClientState,
    member: Member,
    given: string | undefined,
    newSecret: string,
  ): Answer | undefined {
    const { loginGuard, levelGate } = this.#needs
    const { username, secret = '', verifier } = member
    if (verifier === undefined) return notChanged('external-accounts', keptElsewhere(username))
    const wait = loginGuard.whyNot(client, username, given)
    if (wait !== undefined) return notChanged('unavailable', wait)
    const flaw = whyNoSecret(newSecret)
    if (flaw !== undefined) return notChanged('bad-password', flaw)
    const levelTooLow = levelGate.whyNot('account')
    if (levelTooLow !== undefined) return notChanged('unavailable', levelTooLow)
    if (given !== undefined && equalInConstantTime(given, secret)) return undefined
    loginGuard.failed(client, username, true, given)
    this.#needs.outbox.refused(client, {
      kind: 'password change',
      code: 'bad-credentials',
      info: 'the old password is wrong',
    })
    return notChanged('bad-credentials', 'the old one is wrong')
  }

  #enter(
    client: ClientState,
    secret: string,
    { salt, verifier, ticket }: ServerInputOf<'secret-hashed'>,
  ): void {
    const { levelGate, ownEntries, platform, amendments, decisions } = this.#needs
    const whyNot = levelGate.open('account')
    if (whyNot !== undefined) return this.#decided(client, notChanged('unavailable', whyNot))
    const member = client.member!
    const { username } = member
    const account = member.account!
    const knows = amendments.rowOf({ username, account })?.secret?.knows ?? []
    const word = { salt, verifier, isOperators: false }
    const body: AccountBody = { username, account, does: 'secret', secret: word, knows }
    const decision = decisions.of(client)
    const renewed: Member = { ...member, secret, verifier }
    client.renewed = renewed
    ownEntries.publish('account', platform.encodeUtf8(JSON.stringify(body)), () => {
      if (decisions.of(client) !== decision) return
      if (client.member !== renewed)
        return this.#decided(
          client,
          notChanged('password-changed', 'it was changed elsewhere at the same time'),
        )
      if (ticket !== undefined && client.features.wantsTickets) {
        client.ticket = this.#needs.tickets.rowOf(ticket, renewed)
        this.#needs.tickets.announce([client.ticket])
      }
      this.#decided(client, {
        command: 'PASSWD_SUCCESS',
        info: `${username} has another secret now`,
        ...(ticket !== undefined && client.features.wantsTickets && { ticket }),
      })
    })
  }

  #decided(client: ClientState, answer: Answer): void {
    const { decisions } = this.#needs
    decisions.end(client)
    this.#answer(client, answer)
    decisions.nextLines(client)
  }

  #answer(client: ClientState, answer: Answer): void {
    this.#needs.outbox.sendToClient(client.id, answer)
  }
}

type Answer = Parameters<Outbox['sendToClient']>[1]

const notChanged = (code: RefusalCode, why: string): Answer => ({
  command: 'PASSWD_FAILED',
  info: `the secret was not changed: ${why}`,
  code,
})
