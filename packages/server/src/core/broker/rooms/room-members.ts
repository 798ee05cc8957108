/**
 * Each room member is a retained message. This class keeps those messages in line with what this server's clients have
 * requested. It compares the desired state with the table, so the same logic repairs a failover, a merge, a snapshot
 * and a wrong removal.
 *
 * Each member has at most one message in flight, and further updates are coalesced. A message names the version that it
 * replaces, so one that arrives late has no effect.
 */
import { maxFilters, refusal } from '@jwp/protocol'
import type { ClientId, PublisherId, Refusal, RetainedRow } from '@jwp/protocol'
import { memberTopicOf, roomOf } from '@jwp/protocol/internal'
import type { Shared } from '../../base/shared.js'
import type { TreeListener, ReplicationServices } from '../../replication/services.js'
import type { Permissions } from '../acl/permissions.js'
import type { ReadingRights } from '../acl/reading-rights.js'
import type { ClientOutput } from '../common/client-outbox.js'
import type { ClientState } from '../common/client-state.js'
import type { CommandOf, RoomRequest } from '../common/commands.js'
import { InvalidCommand } from '../common/invalid-command.js'
import type { StoredMessage, MessageCodec } from '../common/message-codec.js'
import type { Departure, SessionListener } from '../common/session-listener.js'
import type { Streams } from '../delivery/streams.js'
import { heapCosts } from '../quotas/heap-costs.js'
import type { Quotas } from '../quotas/quotas.js'
import { whyNotRetained } from '../retention/retained-quotas.js'
import type { Retained } from '../retention/retained.js'
import type { ConnectionUsage } from '../sessions/connection-usage.js'
import type { ReadFlow } from '../sessions/read-flow.js'
import { failoverGraceMs, GracePeriods, type GracePeriodsNeeds } from './grace-periods.js'
import type { MemberRows } from './member-rows.js'
import { withdrawStaleChanges, type StaleChangesNeeds } from './stale-changes.js'

/** The desired state of a room member, as its client has requested it. */
interface Member {
  /** The member's connection, or undefined once it has disconnected. */
  client: ClientState | undefined
  /** The member's state as a stored message, or undefined if the member is to leave at once. */
  body: Uint8Array | undefined
  /** The last body that was published for this connection. */
  published: Uint8Array | undefined
  /** The cluster may have declared this server gone, so the member's row must be published again. */
  isDoubted: boolean
  /** The member's client has to find another server, and gets a longer grace period. */
  isMoving: boolean
  /**
   * Whether leaving may also remove this member's retained message if another server published it. That is unsafe once
   * this connection has ended, since the client may have rejoined there.
   */
  mayClearOthers: boolean
  /** The client's session has resumed, so a join may still be on its way from its former server. */
  mayHaveLateJoin: boolean
  /** The id of the last request, whose answer also covers the earlier ones. */
  id: number
  isAnswered: boolean
}

export type RoomMembersNeeds = Pick<Shared, 'self' | 'turnBudget' | 'turnChanges'> &
  Pick<ReplicationServices, 'commit' | 'ownEntries' | 'role' | 'mode'> &
  GracePeriodsNeeds &
  StaleChangesNeeds & {
    readonly codec: Pick<MessageCodec, 'build' | 'replacing'>
    readonly connectionUsage: Pick<ConnectionUsage, 'add'>
    readonly outbox: Pick<ClientOutput, 'sendToClient'>
    readonly permissions: Pick<Permissions, 'now'>
    readonly quotas: Pick<Quotas, 'connectionMemory' | 'retainedBytes' | 'retainedTopics'>
    readonly readFlow: Pick<ReadFlow, 'pause'>
    readonly readingRights: Pick<ReadingRights, 'onRenewal'>
    readonly retained: Pick<Retained, 'of' | 'ownerOf'>
    readonly streams: Pick<Streams, 'isBlocked'>
    readonly memberRows: Pick<MemberRows, 'of' | 'onChanged'>
  }

/** The cost of reconciling a member. */
const memberUs = 20
/** The number of members that a turn reconciles even if its budget is spent. */
const leastPerTurn = 64
const nothing = new Uint8Array(0)

export class RoomMembers implements SessionListener, TreeListener {
  readonly gracePeriods: GracePeriods
  /** `#members`, `#toCompare` and `#inFlight` are keyed by the member's topic. */
  readonly #members = new Map<string, Member>()
  readonly #toCompare = new Set<string>()
  readonly #inFlight = new Set<string>()
  readonly #topicsOf = new Map<ClientId, Set<string>>()
  /** The ACLs that the members were last checked against. */
  #rules: unknown
  /**
   * The number of no-op entries that this server published on joining a parent, and that are not applied yet. Until
   * they are, its room members may have moved elsewhere unnoticed.
   */
  #catchUps = 0

  constructor(private readonly needs: RoomMembersNeeds) {
    this.gracePeriods = new GracePeriods(needs, ({ topic }) => this.#touch(topic))
    needs.memberRows.onChanged = ({ topic, publisher }) => {
      if (publisher === needs.self.publisher || this.#members.has(topic)) this.#touch(topic)
    }
    needs.readingRights.onRenewal(({ id }) => {
      for (const topic of this.#topicsOf.get(id) ?? []) this.#touch(topic)
    })
  }

  /** Joins, updates or leaves. @throws InvalidCommand */
  request(client: ClientState, { id, request }: CommandOf<'room'>): void {
    if (client.session === undefined) throw new InvalidCommand('rooms need the feature ack or resume')
    const refused =
      request instanceof InvalidCommand
        ? refusal('malformed', request.message)
        : this.#accept(client, id, request)
    if (refused !== undefined) this.#answer(client, id, refused)
  }

  /** Leaves all of a client's rooms, when it logs out or logs in again. */
  leaveAll({ id }: ClientState): void {
    for (const topic of this.#topicsOf.get(id) ?? []) {
      this.#setBody(topic, undefined)
      this.#members.get(topic)!.client = undefined
      this.needs.connectionUsage.add(id, -heapCosts.roomMember(topic, undefined))
    }
    this.#topicsOf.delete(id)
  }

  clientLeft(client: ClientState, { isMoving = false, isDismissed = false }: Departure): void {
    if (isDismissed) return this.leaveAll(client)
    const { id } = client
    const { role } = this.needs
    const { strict } = this.needs.mode
    isMoving ||= role.isOrphan || strict?.availability.service === 'off'
    for (const topic of this.#topicsOf.get(id) ?? []) {
      Object.assign(this.#members.get(topic)!, { client: undefined, isMoving, mayClearOthers: false })
      this.#touch(topic)
    }
    this.#topicsOf.delete(id)
  }

  /**
   * Call when the log declares a server gone. The root removes that server's members unless they are published again,
   * there or elsewhere.
   */
  serverGone(server: PublisherId): void {
    const { self, role, memberRows, turnChanges } = this.needs
    if (server === self.publisher) return this.endRestart()
    if (!role.isRoot) return
    for (const row of memberRows.of(server)) this.gracePeriods.begin(row, failoverGraceMs)
    turnChanges.note()
  }

  /** Republishes all local room members after a snapshot, which may hide an entry that declared this server gone. */
  endRestart(): void {
    for (const [topic, member] of this.#members) {
      member.isDoubted = true
      this.#touch(topic)
    }
  }

  parentFound(): void {
    withdrawStaleChanges(this.needs)
    if (this.#members.size === 0) return
    this.#catchUps++
    this.needs.ownEntries.publish('barrier', nothing, () => void this.#catchUps--)
  }

  /**
   * Whether changes to room members must wait, because this server has no parent or is catching up. Its retained
   * messages may then be out of date.
   */
  get #isTableStale(): boolean {
    return this.needs.role.isOrphan || this.#catchUps > 0
  }

  get hasPending(): boolean {
    return (
      this.gracePeriods.hasPending || (!this.#isTableStale && (this.#toCompare.size > 0 || this.#hasNewRules))
    )
  }

  /** Call before the turn's entries are ordered or forwarded. */
  flush(): void {
    const { ownEntries, permissions, turnBudget } = this.needs
    if (this.#isTableStale) return this.gracePeriods.flush()
    if (this.#hasNewRules) for (const topic of this.#members.keys()) this.#toCompare.add(topic)
    this.#rules = permissions.now
    const sent: string[] = []
    let count = 0
    for (const topic of this.#toCompare) {
      if (++count > leastPerTurn && turnBudget.isSpent) break
      turnBudget.spend(memberUs)
      this.#toCompare.delete(topic)
      if (this.#inFlight.has(topic) || !this.#reconcile(topic)) continue
      this.#inFlight.add(topic)
      sent.push(topic)
    }
    this.gracePeriods.flush()
    if (sent.length === 0) return
    ownEntries.publish('barrier', nothing, () => {
      for (const topic of sent) {
        this.#inFlight.delete(topic)
        this.#touch(topic)
      }
    })
  }

  get #hasNewRules(): boolean {
    return this.#members.size > 0 && this.#rules !== this.needs.permissions.now
  }

  #accept(client: ClientState, id: number, { room, payload }: RoomRequest): Refusal | undefined {
    const { codec, quotas, connectionUsage } = this.needs
    const topic = memberTopicOf(room, client.session!.id)
    const topics = this.#topicsOf.get(client.id) ?? new Set<string>()
    const own = topics.has(topic) ? this.#members.get(topic) : undefined
    const body = payload && codec.build(client.member!, payload)
    if (body !== undefined) {
      const denied = this.#whyDenied(client, topic)
      if (denied !== undefined) return denied
      const growth = heapCosts.roomMember(topic, body) - (own ? heapCosts.roomMember(topic, own.body) : 0)
      const whyNot = quotas.connectionMemory.whyNot(client.member!.username, Math.max(0, growth))
      if (whyNot !== undefined) return refusal('no-room', whyNot)
    }
    if (own === undefined) {
      // A room that the client is leaving counts against its limit of rooms until the leave is committed, so requests
      // to leave get a higher limit.
      if (topics.size >= (body === undefined ? 2 : 1) * maxFilters)
        return refusal('no-room', `a connection is in at most ${maxFilters} rooms`)
      this.#topicsOf.set(client.id, topics.add(topic))
      const fresh = {
        body: undefined,
        published: undefined,
        isDoubted: false,
        isMoving: false,
        mayClearOthers: true,
        mayHaveLateJoin: client.session!.stamp > 0,
      }
      this.#members.set(topic, { client, ...fresh, id, isAnswered: false })
      connectionUsage.add(client.id, heapCosts.roomMember(topic, undefined))
    } else Object.assign(own, { id, isAnswered: false })
    this.#setBody(topic, body)
    return undefined
  }

  /** Brings a member's row in line with its desired state. @returns whether a message was published */
  #reconcile(topic: string): boolean {
    const { retained, self, role } = this.needs
    const member = this.#members.get(topic)
    const row = retained.of(topic)
    if (member?.client !== undefined && member.body !== undefined)
      return this.#keep(topic, member, member.client, member.body, row)
    if (member !== undefined && member.body === undefined) {
      if (row !== undefined && (member.mayClearOthers || row.publisher === self.publisher)) {
        member.mayClearOthers &&= member.client !== undefined
        member.mayHaveLateJoin = false
        return this.#clear(row)
      }
      if (row === undefined && this.#recordLeave(topic, member)) return true
      this.#settle(member, undefined)
    }
    this.#forget(topic)
    if (row === undefined) return false
    const isOwn = row.publisher === self.publisher
    if (this.gracePeriods.takeOver(row) && (isOwn || role.isRoot)) return this.#clear(row)
    if (isOwn) this.gracePeriods.begin(row, member?.isMoving === false ? 0 : failoverGraceMs)
    return false
  }

  #keep(
    topic: string,
    member: Member,
    client: ClientState,
    body: Uint8Array,
    row: RetainedRow | undefined,
  ): boolean {
    const { self } = this.needs
    const denied = this.#whyDenied(client, topic)
    if (denied !== undefined) {
      this.#settle(member, denied)
      this.#setBody(topic, undefined)
      return false
    }
    const isStored = row !== undefined && isSame(row.line, body)
    if (isStored && member.published !== undefined && !member.isDoubted && row.publisher === self.publisher) {
      this.#settle(member, undefined)
      return false
    }
    const message = { topic, body, retain: 'keep' } as const
    const whyNot = whyNotRetained(this.needs, client.member!.username, message)
    if (whyNot === undefined) {
      Object.assign(member, { published: body, isDoubted: false })
      this.#publish(message, row)
      return true
    }
    this.#settle(member, refusal('no-room', whyNot))
    // The update is refused, so revert to the state that this connection published before. If there is none, forget the
    // member: the client itself resends a state that it had set at another server.
    if (member.published === undefined || member.published === body) this.#forget(topic)
    else this.#setBody(topic, member.published)
    return false
  }

  /**
   * Publishes a leave although the member is not in the table, if its join may still be on its way from the client's
   * former server. The leave makes that join ineffective. @returns whether it was published
   */
  #recordLeave(topic: string, member: Member): boolean {
    const { codec } = this.needs
    const { client, mayHaveLateJoin } = member
    if (client === undefined || !mayHaveLateJoin) return false
    if (this.#whyDenied(client, topic) !== undefined) return false
    member.mayHaveLateJoin = false
    this.#publish({ topic, body: codec.build(client.member!, nothing), retain: 'clear' }, undefined)
    return true
  }

  #clear(row: RetainedRow): true {
    const { codec, retained } = this.needs
    const body = codec.build({ username: retained.ownerOf(row) }, nothing)
    this.#publish({ topic: row.topic, body, retain: 'clear' }, row)
    return true
  }

  #publish(message: StoredMessage, replaced: RetainedRow | undefined): void {
    const { ownEntries, codec, commit } = this.needs
    const { publisher, n } = replaced ?? { publisher: '', n: commit.applied }
    ownEntries.publishActivity({ ...message, body: codec.replacing(message.body, [publisher, n]) })
  }

  #whyDenied({ member }: ClientState, topic: string): Refusal | undefined {
    if (this.needs.permissions.now.allows(member!, 'publish', topic)) return undefined
    return refusal('forbidden', `${member!.username} may not publish to ${JSON.stringify(roomOf(topic))}`)
  }

  /**
   * Answers the member's last request. A refusal is sent even if that was already answered, and then ends the
   * membership.
   */
  #settle(member: Member, refused: Refusal | undefined): void {
    if (member.client !== undefined && (refused !== undefined || !member.isAnswered))
      this.#answer(member.client, member.id, refused)
    member.isAnswered = true
  }

  #answer(client: ClientState, id: number, refused: Refusal | undefined): void {
    const { outbox, streams, readFlow } = this.needs
    outbox.sendToClient(
      client.id,
      refused === undefined
        ? { type: 'room-updated', id }
        : { type: 'refused', request: 'room', id, ...refused },
    )
    // Answers must not pile up for a client that does not read them.
    if (streams.isBlocked(client.id)) readFlow.pause(client, 'not-reading')
  }

  #setBody(topic: string, body: Uint8Array | undefined): void {
    const member = this.#members.get(topic)!
    const growth = heapCosts.roomMember(topic, body) - heapCosts.roomMember(topic, member.body)
    this.needs.connectionUsage.add(member.client!.id, growth)
    Object.assign(member, { body, mayClearOthers: true })
    this.#touch(topic)
  }

  #forget(topic: string): void {
    const { client, body } = this.#members.get(topic) ?? {}
    this.#members.delete(topic)
    if (client === undefined) return
    this.#topicsOf.get(client.id)!.delete(topic)
    this.needs.connectionUsage.add(client.id, -heapCosts.roomMember(topic, body))
  }

  #touch(topic: string): void {
    this.#toCompare.add(topic)
    this.needs.turnChanges.note()
  }
}

const isSame = (one: Uint8Array, other: Uint8Array): boolean =>
  one.length === other.length && one.every((byte, k) => byte === other[k])
