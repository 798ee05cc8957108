/**
 * The state machine of one login. A step may wait (for a hash, a connection slot or the log), and continues only if the
 * client is still connected.
 */
import {
  anonymous,
  maxDevicesPerUser,
  recipientOf,
  restoredApart,
  refusal,
  unavailable,
  type Refusal,
} from '@jwp/protocol'
import type { CatchingUp } from '../sessions/catching-up.js'
import type { ClientFeatures, ClientState, Member } from '../sessions/client-state.js'
import type { Decision, Decisions } from '../sessions/decisions.js'
import { queueLimitEntries } from '../publishing/backpressure.js'
import type { Sessions } from '../sessions/sessions.js'
import type { Log } from '../../replication/log/log.js'
import type { OutboundQueue } from '../../replication/log/outbound-queue.js'
import type { ServerOptions } from '../../options.js'
import type { Outbox } from '../../outbox.js'
import type { Capacity } from '../placement/capacity.js'
import type { Backlog } from '../presence/backlog.js'
import type { PresenceTracker } from '../presence/presence-tracker.js'
import type { Directory } from './directory.js'
import type { Presence } from '../presence/presence.js'
import { takeConnection, whyNoRoomForDevice, type LoginRoomNeeds } from '../quotas/login-room.js'
import type { TurnTime } from '../../turn-time.js'
import type { Authentication } from './authentication.js'
import { memberByCertificate } from './certificate-login.js'
import type { Loads } from '../placement/loads.js'
import type { LoginGuard } from './login-guard.js'
import type { MemberRights } from './member-rights.js'
import type { ExternalAccounts } from './external-accounts.js'
import { isNumbered, type LoginRequest } from './login-request.js'
import type { NumberedSessions } from './numbered-sessions.js'
import type { ProvisionalAccounts } from './provisional-accounts.js'
import type { Registration } from './registration.js'
import type { Tickets } from './tickets.js'
import type { DeliveryStart, Welcome } from './welcome.js'

export type LoginState =
  /** The request is parsed. */
  | 'read'
  /** Checking the credentials. */
  | 'proving'
  /** Waiting for a connection slot. */
  | 'placing'
  /** Waiting for the login entry to be applied, which publishes the user's presence and fixes its backlog. */
  | 'announcing'
  /** Waiting for this server's log to catch up with the client. */
  | 'catching-up'
  | 'in'
  /** Redirected to another server. */
  | 'sent-on'
  | 'refused'

export const loginTransitions: Readonly<Record<LoginState, readonly LoginState[]>> = {
  read: ['proving', 'placing', 'refused'],
  proving: ['placing', 'refused'],
  placing: ['announcing', 'catching-up', 'in', 'sent-on', 'refused'],
  announcing: ['in', 'refused'],
  'catching-up': ['in', 'refused'],
  in: [],
  'sent-on': [],
  refused: [],
}

export interface LoginAttemptNeeds extends LoginRoomNeeds {
  readonly time: TurnTime
  readonly options: Pick<ServerOptions, 'limits' | 'timing'>
  readonly loginGuard: Pick<LoginGuard, 'failed' | 'succeeded' | 'whyNot'>
  readonly authentication: Pick<Authentication, 'check' | 'isProven' | 'whyNot'>
  readonly tickets: Pick<Tickets, 'announce' | 'rowOf'>
  readonly loads: Pick<Loads, 'hasCaughtUp'>
  readonly outsideAccounts: Pick<ExternalAccounts, 'admit' | 'check' | 'decide'>
  readonly decisions: Pick<Decisions, 'begin' | 'end' | 'of'>
  readonly capacity: Pick<Capacity, 'ask'>
  readonly numbered: Pick<NumberedSessions, 'isOwn' | 'holderOf' | 'renamed' | 'takeOver'>
  readonly presence: Pick<Presence, 'hasRoomFor' | 'row'>
  readonly tracker: Pick<PresenceTracker, 'arrive' | 'leave'>
  readonly catchingUp: Pick<CatchingUp, 'wait'>
  readonly directory: Pick<Directory, 'find'>
  readonly memberRights: Pick<MemberRights, 'whyNot'>
  readonly provisional: Pick<ProvisionalAccounts, 'find'>
  readonly registration: Pick<Registration, 'enterAgain'>
  readonly queue: Pick<OutboundQueue, 'size'>
  readonly log: Pick<Log, 'lineage'>
  readonly welcome: Pick<Welcome, 'say' | 'startOf' | 'startOfUser'>
  readonly sessions: Pick<Sessions, 'close'>
  readonly outbox: Pick<Outbox, 'refused' | 'sendToClient'>
}

export class LoginAttempt {
  readonly #needs: LoginAttemptNeeds
  readonly #client: ClientState
  #request: LoginRequest
  /** A client that is already logged in keeps its original features. */
  readonly #features: ClientFeatures
  #state: LoginState = 'read'

  constructor(needs: LoginAttemptNeeds, client: ClientState, request: LoginRequest) {
    this.#needs = needs
    this.#client = client
    this.#request = request
    this.#features = client.member === undefined ? request.features : client.features
  }

  begin(): void {
    const { loginGuard, authentication, directory, options } = this.#needs
    const { username, secret, token, ticket } = this.#request
    const certified = memberByCertificate(this.#client, this.#request, directory)
    if (certified !== undefined)
      return 'code' in certified ? this.#refuse(certified) : this.#acceptCertificate(certified)
    if (username === anonymous)
      return options.limits.anonymous === 'deny'
        ? this.#refuse(refusal('not-logged-in', 'this cluster does not accept anonymous clients'))
        : this.#requestSlot({ username, secret: undefined, verifier: undefined })
    if (secret === undefined && token === undefined)
      return this.#refuse(refusal('bad-credentials', `${username} needs a secret to log in`))
    // A login with a valid ticket is no guess, and needs no hash.
    const isProven = token === undefined && authentication.isProven({ username, secret: secret!, ticket })
    const wait = isProven ? undefined : loginGuard.whyNot(this.#client, username, token ?? secret)
    if (wait !== undefined) return this.#refuse(unavailable(wait))
    const whyNot = authentication.whyNot(username)
    if (whyNot !== undefined && username !== '') return this.#refuse(whyNot)
    if (this.#needs.outsideAccounts.decide(this.#request)) this.#authenticateExternally()
    else this.#authenticate(username, secret!)
  }

  #acceptCertificate(member: Member): void {
    const { memberRights, outsideAccounts, decisions } = this.#needs
    const whyNot = memberRights.whyNot(member)
    if (whyNot !== undefined) {
      this.#request = { ...this.#request, username: member.username }
      return this.#refuse(whyNot)
    }
    this.#move('proving')
    const decision = this.#decide()
    outsideAccounts.admit(member, {
      isAlive: () => decisions.of(this.#client) === decision,
      right: () => this.#continueAs(member),
      undecided: (info) => this.#refuse(unavailable(`${info}, try again`)),
    })
  }

  #authenticateExternally(): void {
    const { outsideAccounts, loginGuard, decisions, loads } = this.#needs
    const { username, secret, token } = this.#request
    const client = this.#client
    this.#move('proving')
    const decision = this.#decide()
    outsideAccounts.check(this.#request, client, {
      isAlive: () => decisions.of(client) === decision,
      right: (member) => {
        loginGuard.succeeded(client, username, token ?? secret)
        this.#continueAs(member)
      },
      wrong: (reason) => {
        // The provider does not say whether the user exists, so every wrong password counts against the name.
        loginGuard.failed(client, username, token === undefined, token ?? secret)
        // The name may be that of an account which this server did not have when it asked.
        const mayBeRegistered =
          token === undefined && (!loads.hasCaughtUp() || !outsideAccounts.decide(this.#request))
        this.#refuse(mayBeRegistered ? unavailable('this server is catching up, try again') : reason)
      },
      undecided: (info) => this.#refuse(unavailable(`${info}, try again`)),
    })
  }

  /** The session belongs to the name that a provider or certificate gives, not the one that the client sent. */
  #continueAs(member: Member): void {
    const client = this.#client
    if (client.session !== undefined && client.member?.username !== member.username)
      return this.#refuse(refusal('bad-session', 'a numbered session belongs to one user: log out first'))
    this.#request = this.#needs.numbered.renamed(this.#request, member.username)
    this.#requestSlot(member)
  }

  #authenticate(username: string, secret: string): void {
    const { loginGuard, authentication, decisions } = this.#needs
    this.#move('proving')
    const decision = this.#decide()
    authentication.check({
      username,
      secret,
      isAlive: () => decisions.of(this.#client) === decision,
      ticket: this.#request.ticket,
      right: ({ verifier, account, ticket }) => {
        loginGuard.succeeded(this.#client, username, secret)
        this.#request = { ...this.#request, ticket }
        this.#requestSlot({ username, secret, verifier, account })
      },
      failed: (isThere) => loginGuard.failed(this.#client, username, isThere, secret),
      refused: (reason) => this.#refuse(reason),
      undecided: (info) => this.#refuse(unavailable(`${info}, try again`)),
    })
  }

  #requestSlot(owner: Member): void {
    const { capacity, numbered, outbox } = this.#needs
    const { resume, device, clientId } = this.#request
    const member = { ...owner, ...(device !== '' && { device }), ...(clientId !== '' && { clientId }) }
    this.#move('placing')
    if (!this.#checkDeviceLimit(member)) return
    const noRoom = whyNoRoomForDevice(this.#needs, member)
    if (noRoom !== undefined) return this.#refuse(noRoom)
    capacity.ask({
      client: this.#client,
      replaces:
        resume !== undefined && isNumbered(this.#features)
          ? numbered.holderOf(resume, member.username)
          : undefined,
      admit: () => this.#admit(member),
      // A plain client gets LOGIN_SUCCESS before REDIRECT. A client with features gets only REDIRECT: no session has
      // begun here.
      sendOn: () => {
        this.#move('sent-on')
        if (this.#features.isNegotiated) return
        const info = `logged in as user ${member.username}`
        outbox.sendToClient(this.#client.id, { command: 'LOGIN_SUCCESS', info })
      },
      refuse: (info) => this.#refuse(unavailable(info)),
    })
  }

  #admit(member: Member): void {
    const { numbered, tickets } = this.#needs
    const { resume, ticket } = this.#request
    const client = this.#client
    const isKnown = client.member?.username === member.username && client.member.device === member.device
    client.features = this.#features
    if (resume !== undefined && isNumbered(this.#features)) {
      if (!numbered.isOwn(resume, member.username))
        return this.#refuse(refusal('bad-session', 'that session is not yours'))
      numbered.takeOver(client, resume, this.#request)
    }
    const hasTicket = this.#features.wantsTickets && ticket !== undefined && member.verifier !== undefined
    client.ticket = hasTicket ? tickets.rowOf(ticket, member) : undefined
    // Otherwise the login entry carries it.
    if (isKnown && client.ticket !== undefined) tickets.announce([client.ticket])
    if (!client.capabilities.receivesMessages) return this.#enter(member, undefined)
    const lineage = this.#features.confirmsDelivery ? resume?.lineage : undefined
    const isNamed = member.username !== anonymous
    // Waiting for the login entry makes "connected when it was sent" exact. A client that resumes from a position need
    // not wait.
    if (isNamed && !isKnown && lineage === undefined) this.#announce(member)
    else if (isKnown) this.#enter(member, undefined)
    else this.#catchUp(member, isNamed)
  }

  #announce(member: Member): void {
    const { decisions, tracker, queue } = this.#needs
    const client = this.#client
    if (queue.size >= queueLimitEntries)
      return this.#refuse(unavailable('the network is too slow now, try again'))
    this.#move('announcing')
    const decision = decisions.of(client)
    tracker.leave(client.id)
    tracker.arrive(client, recipientOf(member.username, member.device), {
      whenLogged: (backlog) => {
        if (decisions.of(client) === decision) this.#announced(member, backlog)
      },
    })
  }

  #announced(member: Member, backlog: Backlog): void {
    const { directory, provisional, registration, welcome, memberRights } = this.#needs
    const { username, verifier } = member
    // A concurrent login elsewhere may have taken the user's last device slot.
    if (!this.#checkDeviceLimit(member)) return
    // Admitted by a provisional account whose registration is still not in the log: the servers that had it died.
    const heard = provisional.find(username)
    const isHeard = heard !== undefined && heard.verifier === verifier
    if (isHeard && directory.find(username) === undefined && memberRights.whyNot(member) === undefined)
      registration.enterAgain(heard)
    this.#enter(member, welcome.startOfUser(this.#request, backlog))
  }

  /** Rejects the login if it exceeds the device limit. */
  #checkDeviceLimit({ username, device }: Member): boolean {
    if (this.#needs.presence.hasRoomFor(recipientOf(username, device))) return true
    this.#refuse(
      refusal(
        'no-room',
        `${username} has ${maxDevicesPerUser} devices already: use the name of one of them, or wait until one is forgotten`,
      ),
    )
    return false
  }

  #catchUp(member: Member, isNamed: boolean): void {
    const { catchingUp, tracker, welcome, log } = this.#needs
    const client = this.#client
    this.#move('catching-up')
    const lineage = this.#features.confirmsDelivery ? this.#request.resume?.lineage : undefined
    catchingUp.wait(
      client,
      lineage,
      () => this.#decide(),
      () => {
        // The session depends on entries that the backup lacks.
        const made = lineage && restoredApart(lineage, log.lineage)
        if (made !== undefined)
          return this.#refuse(
            refusal(
              'bad-session',
              `this network was restored from a backup of ${made}, and your session is of the network before it: begin a new one`,
            ),
          )
        tracker.leave(client.id)
        // The client resumes, so its backlog treats it as never offline.
        if (isNamed) tracker.arrive(client, recipientOf(member.username, member.device), { again: true })
        this.#enter(member, welcome.startOf(client, this.#request))
      },
    )
  }

  #enter(member: Member, start: DeliveryStart | undefined): void {
    const { decisions, welcome, memberRights } = this.#needs
    // The account or the name's owner may have changed meanwhile. A retry gets the exact reason.
    if (memberRights.whyNot(member) !== undefined)
      return this.#refuse(unavailable(`the account ${member.username} has just changed, try again`))
    const noRoom = takeConnection(this.#needs, this.#client, member, this.#request.choice?.filters)
    if (noRoom !== undefined) return this.#refuse(noRoom)
    this.#move('in')
    decisions.end(this.#client)
    welcome.say(this.#client, member, this.#request, start)
  }

  /** Further input from the client is deferred until the decision ends. */
  #decide(): Decision {
    const { decisions, time, options } = this.#needs
    const { decideWithinMs } = options.timing
    const decision: Decision = {
      deadlineMs: time.nowMs + decideWithinMs,
      onDeadline: () =>
        this.#refuse(unavailable(`the network did not answer within ${decideWithinMs} ms, try again`)),
    }
    decisions.begin(this.#client, decision)
    return decision
  }

  #refuse(reason: Refusal): void {
    const { outbox, sessions } = this.#needs
    this.#move('refused')
    outbox.sendToClient(this.#client.id, { command: 'LOGIN_FAILED', ...reason })
    const { username, clientId } = this.#request
    outbox.refused(this.#client, { kind: 'login', ...reason, username, clientId })
    sessions.close(this.#client)
  }

  #move(to: LoginState): void {
    if (!loginTransitions[this.#state].includes(to))
      throw new Error(`a login that is ${this.#state} cannot become ${to}`)
    this.#state = to
  }
}
