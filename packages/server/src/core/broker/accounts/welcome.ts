/** Sends LOGIN_SUCCESS and starts delivery. */
import {
  clientProtocolVersions,
  commonPrefix,
  isLoopbackHost,
  recipientOf,
  type DurableFilter,
  type LogIndex,
  type MessagePlace,
} from '@jwp/protocol'
import type { Acknowledgements } from '../publishing/acknowledgements.js'
import type { ClientState, Member, NumberedSession } from '../sessions/client-state.js'
import type { Decisions } from '../sessions/decisions.js'
import type { LoginEnds } from '../sessions/login-ends.js'
import type { OwnRules } from '../acl/own-rules.js'
import { deniedList, type PresenceRights } from '../acl/presence-rights.js'
import type { DurableSubscriptions } from '../subscriptions/durable-subscriptions.js'
import type { DurableBacklog } from '../delivery/owed-section.js'
import type { Taken } from '../delivery/stream.js'
import type { Streams } from '../delivery/streams.js'
import type { ServerList } from '../sessions/server-list.js'
import type { Subscribing } from '../subscriptions/subscribing.js'
import type { ClientWindows } from '../subscriptions/client-windows.js'
import type { Commit } from '../../replication/log/commit.js'
import type { Log } from '../../replication/log/log.js'
import type { Outbox } from '../../outbox.js'
import type { Balance } from '../placement/balance.js'
import { ArchivedBacklog, type ArchivedBacklogNeeds } from '../delivery/archived-backlog.js'
import type { Backlog } from '../presence/backlog.js'
import { onlineList } from '../presence/online-list.js'
import type { PresenceTracker } from '../presence/presence-tracker.js'
import type { Directory } from './directory.js'
import { durableCursors } from '../subscriptions/durable-filters.js'
import type { Presence } from '../presence/presence.js'
import type { Self } from '../../self.js'
import type { SessionCursors } from '../sessions/session-cursors.js'
import { isNumbered, type LoginRequest } from './login-request.js'
import type { NumberedSessions } from './numbered-sessions.js'

export interface DeliveryStart extends Backlog {
  /** It is a user's backlog, whose losses are reported at login. */
  readonly isOfUser?: boolean
  /** Set if part of the backlog has expired. */
  readonly lost?: {
    /** Number of expired messages. */
    readonly missed: number
    /** The user has received everything up to this index. */
    readonly after: LogIndex
  }
}

export interface WelcomeNeeds extends ArchivedBacklogNeeds {
  readonly self: Pick<Self, 'address'>
  readonly log: Pick<Log, 'activitiesBetween' | 'base' | 'lineageUpTo'>
  readonly commit: Pick<Commit, 'applied'>
  readonly directory: Pick<Directory, 'heldSince'>
  readonly cursors: Pick<SessionCursors, 'of'>
  readonly presence: Pick<Presence, 'at' | 'online' | 'row'>
  readonly tracker: Pick<PresenceTracker, 'begins'>
  readonly streams: Pick<Streams, 'join' | 'position'>
  readonly numbered: Pick<NumberedSessions, 'begin'>
  readonly acknowledgements: Pick<Acknowledgements, 'positionsOf'>
  readonly decisions: Pick<Decisions, 'nextLines'>
  readonly ownRules: Pick<OwnRules, 'begin'>
  readonly presenceRights: Pick<PresenceRights, 'begin'>
  readonly loginEnds: Pick<LoginEnds, 'begin' | 'expiryOf'>
  readonly durableSubscriptions: Pick<DurableSubscriptions, 'of'>
  readonly subscribing: Pick<Subscribing, 'begin'>
  readonly clientWindows: Pick<ClientWindows, 'begin'>
  readonly serverList: Pick<ServerList, 'current'>
  readonly balance: Pick<Balance, 'arrived'>
  readonly outbox: Pick<Outbox, 'report' | 'sendToClient'>
}

export class Welcome {
  readonly #needs: WelcomeNeeds
  /** See `#warnOfLoopback`. */
  #hasWarned = false

  constructor(needs: WelcomeNeeds) {
    this.#needs = needs
  }

  /** For a client without a backlog: delivery starts after the position that it resumes from. */
  startOf({ features }: ClientState, { resume, username }: LoginRequest): DeliveryStart {
    const { log, commit, directory } = this.#needs
    const after =
      resume === undefined || !features.confirmsDelivery
        ? commit.applied
        : resume.lineage === undefined
          ? (this.#confirmedBy(resume) ?? 0)
          : commonPrefix(resume.lineage, log.lineageUpTo(commit.applied))
    // Never deliver messages that were meant for a previous owner of the name.
    return {
      after: Math.max(after, Math.min(directory.heldSince(username), commit.applied)),
      skippedRanges: [],
    }
  }

  /** For a user with a backlog. */
  startOfUser({ resume }: LoginRequest, backlog: Backlog): DeliveryStart {
    const confirmed = this.#confirmedBy(resume)
    return {
      ...(confirmed === undefined ? backlog : { after: confirmed, skippedRanges: [] }),
      isOfUser: true,
    }
  }

  /** @param from where delivery begins; undefined: at the current position */
  say(client: ClientState, member: Member, request: LoginRequest, from: DeliveryStart | undefined): void {
    const { decisions, outbox, streams, log, serverList, presence, tracker, balance, numbered, subscribing } =
      this.#needs
    const { ownRules, loginEnds } = this.#needs
    const { features } = client
    const { resume, ticket } = request
    client.member = member
    client.registered = undefined
    ownRules.begin(client)
    loginEnds.begin(client)
    const getsPresence = features.wantsPresence && this.#needs.presenceRights.begin(client)
    this.#warnOfLoopback(client)
    if (isNumbered(features) && client.session === undefined) numbered.begin(client, request)
    const durable = this.#needs.durableSubscriptions.of(client)
    const start = from?.isOfUser === true ? this.#clipToKept(client, request, from, durable) : from
    const at = start?.after ?? streams.position(client.id) ?? 0
    const missed = start?.lost?.missed ?? 0
    const lost = missed > 0 ? `, missed ${missed} activities that are kept no longer` : ''
    outbox.sendToClient(client.id, {
      command: 'LOGIN_SUCCESS',
      info: `logged in as user ${member.username}${this.#onDevice(member, resume !== undefined)}${lost}`,
      // An externally authenticated client may not know its user name.
      ...(member.rules === undefined ? {} : { username: member.username }),
      ...(features.wantsTickets && member.verifier !== undefined && ticket !== undefined ? { ticket } : {}),
      ...loginEnds.expiryOf(client),
      ...(features.isNegotiated
        ? { features: features.names, version: request.version ?? clientProtocolVersions[1] }
        : {}),
      ...(client.session === undefined
        ? {}
        : {
            session: client.session.token,
            publisher: client.session.publisher,
            expect: client.session.receivedUpTo + 1,
            ...this.#positionsOf(client.session, request),
          }),
      ...(features.confirmsDelivery ? { at, lineage: log.lineageUpTo(at) } : {}),
      ...(features.wantsServers ? { servers: serverList.current(client) } : {}),
      ...(getsPresence ? onlineList(presence) : features.wantsPresence ? deniedList : {}),
      ...(missed > 0 ? { missed } : {}),
      ...(durable.length > 0 ? { durable: durable.map(([filter]) => filter) } : {}),
      ...(features.tracksCursors
        ? this.#cursorsOf(member, at, missed > 0 ? start?.lost?.after : undefined)
        : {}),
    })
    if (start !== undefined) {
      if (features.usesTopics) {
        const wholeAfter = durable.length > 0 ? at : (start.skippedRanges.at(-1)?.[1] ?? at)
        subscribing.begin(client, request.choice?.filters ?? [], at, wholeAfter)
      }
      this.#needs.clientWindows.begin(client.id, request.choice?.window)
      streams.join(client.id, {
        format: features.confirmsDelivery ? 'positioned' : 'plain',
        taken: takenBy(client, request),
        presenceAfter: getsPresence ? presence.at : undefined,
        after: at,
        joinedAt: this.#needs.commit.applied,
        ...(durable.length === 0
          ? { skippedRanges: start.skippedRanges }
          : { owed: this.#owed(request, start, durable) }),
      })
      // A client that resumes from a position confirms for itself what it has handled. A client may also die before it
      // reads the loss notice, so that is repeated until it confirms something.
      if (!features.confirmsDelivery || resume?.lineage === undefined)
        tracker.begins(client.id, missed > 0 ? start.lost!.after : at)
      const { username, device } = member
      outbox.report({ event: 'login', username, ...(device === undefined ? {} : { device }) })
      balance.arrived(client, { goesOn: client.session !== undefined && resume !== undefined })
    }
    decisions.nextLines(client)
  }

  /** @param lostAfter the backlog after this index has expired: each subscription is told so when it is opened */
  #cursorsOf(
    { username, device }: Member,
    at: LogIndex,
    lostAfter: LogIndex | undefined,
  ): { cursors?: readonly DurableFilter[]; missedAfter?: LogIndex } {
    const row = this.#needs.presence.row(recipientOf(username, device))
    if (row === undefined) return {}
    const cursors = durableCursors({ ...row, cursor: lostAfter ?? 0 }).filter(
      ([filter, after]) => lostAfter !== undefined || after > at || row.held?.includes(filter) === true,
    )
    if (cursors.length === 0) return {}
    return lostAfter === undefined ? { cursors } : { cursors, missedAfter: lostAfter }
  }

  /** Log positions of unacknowledged messages that the client published through another server. */
  #positionsOf(
    { publisher, receivedUpTo }: NumberedSession,
    { placedUpTo = Infinity }: LoginRequest,
  ): { places?: readonly MessagePlace[] } {
    if (placedUpTo >= receivedUpTo) return {}
    return { places: this.#needs.acknowledgements.positionsOf(publisher, placedUpTo, receivedUpTo) }
  }

  /** Warns if the device is also connected elsewhere, since both connections share one backlog. */
  #onDevice({ username, device }: Member, isResumed: boolean): string {
    if (device === undefined) return ''
    const connections = this.#needs.presence.row(recipientOf(username, device))?.connections.length ?? 0
    const others = isResumed || connections < 2 ? '' : ', which is connected elsewhere too'
    return `, device ${device}${others}`
  }

  /** Warns once: a remote client cannot reach this host's servers under a loopback name. */
  #warnOfLoopback({ reachedAt }: ClientState): void {
    const { self, outbox } = this.#needs
    if (reachedAt === undefined || this.#hasWarned || !isLoopbackHost(self.address.host)) return
    this.#hasWarned = true
    outbox.report({
      event: 'warning',
      info: `a remote client connected, but this server advertises ${self.address.host}: redirecting remote clients to ${reachedAt} instead; set -lh (or --advertise) to a reachable address`,
    })
  }

  #owed(
    { choice }: LoginRequest,
    { skippedRanges, cursors }: Backlog,
    durable: readonly DurableFilter[],
  ): DurableBacklog {
    return {
      durable: cursors ?? durable,
      asked: new Set(choice?.filters),
      awayRanges: skippedRanges,
      upTo: this.#needs.commit.applied,
    }
  }

  /**
   * Moves the start of the backlog to the first message that is kept. A plain client's start moves past all losses,
   * since it cannot be told of a gap later without being disconnected.
   */
  #clipToKept(
    client: ClientState,
    request: LoginRequest,
    backlog: Backlog,
    durable: readonly DurableFilter[],
  ): DeliveryStart {
    const { after, skippedRanges: away } = backlog
    if (after >= this.#needs.log.base) return backlog
    const subscriber = {
      filters: request.choice?.filters ?? [],
      broadcasts: takenBy(client, request) !== 'topics',
      durable: durable.map(([filter]) => filter),
      away,
    }
    const archived = new ArchivedBacklog(this.#needs, subscriber, after)
    const firstKept = archived.next(after)?.index ?? after + 1
    const start = Math.max(firstKept - 1, client.features.confirmsDelivery ? 0 : archived.lostUpTo)
    const lost = { missed: archived.missedIn(after, start), after }
    return { ...backlog, after: start, skippedRanges: away.filter(([, end]) => end > start), lost }
  }

  /** A client that kept its session but lost its position resumes after its last confirmation here. */
  #confirmedBy(resume: LoginRequest['resume']): LogIndex | undefined {
    const { cursors, commit } = this.#needs
    const index = resume === undefined ? undefined : cursors.of(resume.publisher)
    return index === undefined ? undefined : Math.min(index, commit.applied)
  }
}

function takenBy({ features }: ClientState, { choice }: LoginRequest): Taken {
  if (!features.usesTopics) return 'broadcasts'
  return choice?.broadcasts === false ? 'topics' : 'both'
}
