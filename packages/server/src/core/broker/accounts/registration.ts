/**
 * REGISTER: the shell hashes the password, and the name and verifier are published. The first entry in the log wins the
 * name, so no locks or votes are needed and all servers agree after a partition.
 */
import { anonymous, refusal, type RegisterBody, type Platform, type Refusal } from '@jwp/protocol'
import type { ClientState } from '../sessions/client-state.js'
import { queueLimitEntries } from '../publishing/backpressure.js'
import type { CommandOf } from '../commands.js'
import { InvalidCommand, valid } from '../invalid-command.js'
import type { RegisterOutcome, Directory } from './directory.js'
import type { Jobs } from './jobs.js'
import { whyNoName, whyNoSecret } from './name-rules.js'
import type { LogProjection } from '../../replication/log/log-projection.js'
import type { Amendments } from './amendments.js'
import type { Dismissals } from './dismissals.js'
import type { LoginGuard } from './login-guard.js'
import { nameTaken } from './member-rights.js'
import { hasOutsideUsers } from './outside-user.js'
import type { Decisions } from '../sessions/decisions.js'
import type { Quotas } from '../quotas/quotas.js'
import { unknownOwner } from '../quotas/usage.js'
import type { TurnTime } from '../../turn-time.js'
import type { ServerOptions } from '../../options.js'
import type { OwnEntries } from '../../replication/log/own-entries.js'
import type { ProvisionalAccounts } from './provisional-accounts.js'
import type { Sessions } from '../sessions/sessions.js'
import type { OutboundQueue } from '../../replication/log/outbound-queue.js'
import type { Outbox } from '../../outbox.js'

export interface RegistrationNeeds {
  readonly directory: Pick<Directory, 'find'>
  readonly amendments: Pick<Amendments, 'deletedOf'>
  readonly dismissals: Pick<Dismissals, 'changed' | 'taken'>
  readonly loginGuard: Pick<LoginGuard, 'whyNot'>
  readonly decisions: Pick<Decisions, 'begin' | 'end' | 'nextLines' | 'of'>
  readonly time: TurnTime
  readonly options: Pick<ServerOptions, 'limits' | 'outsideAccounts' | 'timing'>
  readonly quotas: Pick<Quotas, 'users'>
  readonly jobs: Pick<Jobs, 'hashSecret'>
  readonly ownEntries: Pick<OwnEntries, 'publish'>
  readonly platform: Pick<Platform, 'encodeUtf8'>
  readonly provisional: Pick<ProvisionalAccounts, 'drop' | 'dropKnown'>
  readonly sessions: Pick<Sessions, 'close'>
  readonly queue: Pick<OutboundQueue, 'size'>
  readonly outbox: Pick<Outbox, 'refused' | 'sendToClient'>
}

export class Registration implements LogProjection {
  readonly #needs: RegistrationNeeds

  constructor(needs: RegistrationNeeds) {
    this.#needs = needs
  }

  /** @throws InvalidCommand */
  begin(client: ClientState, { credentials }: CommandOf<'register'>): void {
    if (client.member !== undefined && client.member.username !== anonymous)
      throw new InvalidCommand('REGISTER after login: log out first')
    const { username, secret } = valid(credentials)
    if (this.#needs.options.outsideAccounts === true)
      return this.#fail(
        client,
        username,
        refusal(
          'external-accounts',
          `${username} was not registered: the accounts of this network are kept elsewhere`,
        ),
      )
    // With client certificates, anyone could otherwise take a device's name, and its permissions.
    if (this.#needs.options.limits.registration === 'closed' || hasOutsideUsers(this.#needs.options))
      return this.#fail(
        client,
        username,
        refusal(
          'forbidden',
          `${username} was not registered: registration is closed, ask an operator for an account`,
        ),
      )
    const whyNot = whyNoName(username)
    if (whyNot !== undefined)
      return this.#fail(client, username, refusal('bad-name', `${username} ${whyNot}`))
    if (secret === undefined)
      return this.#fail(
        client,
        username,
        refusal('bad-password', `${username} needs a secret to be registered`),
      )
    const whyNotSecret = whyNoSecret(secret)
    if (whyNotSecret !== undefined)
      return this.#fail(
        client,
        username,
        refusal('bad-password', `${username} was not registered: ${whyNotSecret}`),
      )
    if (this.#needs.directory.find(username) !== undefined)
      return this.#fail(client, username, nameTaken(username))
    const noRoom = this.#needs.quotas.users.whyNot(unknownOwner, 1)
    if (noRoom !== undefined)
      return this.#fail(client, username, refusal('no-room', `${username} was not registered: ${noRoom}`))
    const wait = this.#needs.loginGuard.whyNot(client, username)
    if (wait !== undefined)
      return this.#fail(client, username, refusal('unavailable', `${username} was not registered: ${wait}`))
    const { decisions, time, options } = this.#needs
    decisions.begin(client, {
      deadlineMs: time.nowMs + options.timing.decideWithinMs,
      onDeadline: () =>
        this.#fail(
          client,
          username,
          refusal(
            'outcome-unknown',
            `not decided within ${options.timing.decideWithinMs} ms: ${username} may still become registered, try to log in`,
          ),
        ),
    })
    this.#needs.jobs.hashSecret(secret, undefined, (result) => {
      if (this.#needs.decisions.of(client) === undefined) return
      if (result.type !== 'secret-hashed') {
        this.#fail(
          client,
          username,
          refusal(
            'unavailable',
            `${username} was not registered: ${result.type === 'job-failed' ? result.info : 'no hash'}`,
          ),
        )
        return
      }
      this.#enter(client, secret, { username, salt: result.salt, verifier: result.verifier })
    })
  }

  /**
   * Republishes an account that the current log lacks, after server failures or a partition longer than the retention.
   */
  enterAgain(account: RegisterBody, whenApplied?: (index: number) => void): void {
    this.#publish(account, whenApplied)
  }

  /** Dismisses clients whose account has lost its name to this registration. */
  applied({ body, won }: RegisterOutcome): void {
    const wasHeard = this.#needs.provisional.drop(body.username)
    // Without a provisional account, such clients exist only after a truncation, so a full scan is avoided.
    // An operator may also have given the name of a connected external user to a new account.
    if (!won || wasHeard || hasOutsideUsers(this.#needs.options))
      this.#needs.dismissals.changed(body.username)
    else this.#needs.dismissals.taken(body.username)
  }

  endRestart(): void {
    const { provisional, directory } = this.#needs
    provisional.dropKnown((username) => directory.find(username) !== undefined)
  }

  #publish(account: RegisterBody, whenApplied?: (index: number) => void): void {
    const { ownEntries, platform, amendments } = this.#needs
    const after = amendments.deletedOf(account.username)
    const body: RegisterBody = { ...account, ...(after.length === 0 ? {} : { after }) }
    ownEntries.publish('register', platform.encodeUtf8(JSON.stringify(body)), whenApplied)
  }

  #enter(client: ClientState, secret: string, account: RegisterBody): void {
    const { queue } = this.#needs
    // Registrations are not backpressured like publishers, so they are rejected while the queue is full.
    if (queue.size >= queueLimitEntries)
      return this.#fail(
        client,
        account.username,
        refusal(
          'unavailable',
          `${account.username} was not registered: the network is too slow now, try again`,
        ),
      )
    this.#publish(account, () => {
      if (this.#needs.decisions.of(client) === undefined) return
      const owner = this.#needs.directory.find(account.username)
      // The entry was dropped with a diverged history, and the name is still free.
      if (owner === undefined) return this.#enter(client, secret, account)
      if (owner.verifier !== account.verifier) {
        this.#fail(client, account.username, nameTaken(account.username))
        return
      }
      this.#needs.decisions.end(client)
      const { username, verifier, salt } = account
      client.registered = { username, secret, verifier, account: salt }
      this.#needs.outbox.sendToClient(client.id, {
        command: 'REGISTER_SUCCESS',
        info: `register success for ${account.username}`,
      })
      this.#needs.decisions.nextLines(client)
    })
  }

  #fail(client: ClientState, username: string, reason: Refusal): void {
    this.#needs.outbox.sendToClient(client.id, { command: 'REGISTER_FAILED', ...reason })
    this.#needs.outbox.refused(client, { kind: 'registration', ...reason, username })
    this.#needs.sessions.close(client)
  }
}
