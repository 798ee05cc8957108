/** The group members at this server: logs their joining and leaving, hands them their leases, and times them out. */
import {
  filtersOverlap,
  isDeadLetterTopic,
  isReservedTopic,
  maxGroupMembers,
  refusal,
  type ClientId,
  type Refusal,
} from '@jwp/protocol'
import type { Commit } from '../../replication/log/commit.js'
import type { LevelGate } from '../../replication/log/level-gate.js'
import type { Self } from '../../self.js'
import type { TurnTime } from '../../turn-time.js'
import { expandedRules, type AccessRules } from '../acl/access-rules.js'
import type { Permissions } from '../acl/permissions.js'
import type { ReadingRights } from '../acl/reading-rights.js'
import type { Streams } from '../delivery/streams.js'
import type { Journal, Ticket } from '../persistent/journal.js'
import { heapCosts } from '../quotas/heap-costs.js'
import { fairRoom, takeAll } from '../quotas/quota.js'
import type { Quotas } from '../quotas/quotas.js'
import type { ClientState, Member } from '../sessions/client-state.js'
import type { ReadFlow } from '../sessions/read-flow.js'
import type { SessionListener } from '../sessions/session-listener.js'
import { memberKey, type Group } from './group-rows.js'
import { whyNoMember } from './group-rights.js'
import type { Groups } from './groups.js'
import { indexesOf, type JobsReader } from './jobs-reader.js'
import { Membership, type Wish, type Worker } from './membership.js'
import type { Operation } from './rows.js'

export interface MembersNeeds {
  readonly self: Pick<Self, 'publisher'>
  readonly time: TurnTime
  readonly commit: Pick<Commit, 'applied'>
  readonly levelGate: Pick<LevelGate, 'needsOperator' | 'open'>
  readonly permissions: Pick<Permissions, 'now'>
  readonly readingRights: Pick<ReadingRights, 'mayReadPast' | 'mayUseFilter' | 'onRenewal'>
  readonly streams: Pick<Streams, 'isBlocked'>
  readonly readFlow: Pick<ReadFlow, 'isPausedByServer'>
  readonly groups: Pick<Groups, 'all' | 'idOf' | 'listeners' | 'onDeleting' | 'whyNotJoin'>
  readonly groupJournal: Pick<Journal<Operation>, 'add' | 'committed' | 'positionAt'>
  readonly quotas: Pick<Quotas, 'groupMemory' | 'groups'>
  readonly jobsReader: Pick<JobsReader, 'read'>
}

const maxPerClient = 256
/** A timer that is later than this follows a stall, after which renewals may be unread in the sockets. */
const stallMs = 500
const forbidden = refusal('forbidden', 'no permission to read this filter')

export class Members implements SessionListener {
  readonly #needs: MembersNeeds
  readonly #byGroup = new Map<string, Set<Membership>>()
  readonly #byClient = new Map<ClientId, Set<Membership>>()
  /** Those that may have something to be told. */
  readonly #due = new Set<Membership>()
  readonly #changed = new Set<string>()
  /** Clients whose logins were renewed in this turn. */
  readonly #renewed = new Set<ClientId>()
  /** See `whenRulesChange`. */
  readonly #waiting = new Map<ClientId, () => void>()
  #rules: AccessRules | undefined
  #serial = 0
  #timeoutMs = Infinity

  constructor(needs: MembersNeeds) {
    this.#needs = needs
    needs.groups.listeners.push((id) => {
      if (this.#byGroup.has(id)) this.#changed.add(id)
    })
    needs.readingRights.onRenewal(({ id }) => {
      if (this.#byClient.has(id)) this.#renewed.add(id)
    })
    needs.groups.onDeleting = ({ id, members }) => {
      for (const each of this.#byGroup.get(id) ?? []) each.isDeleted ||= members.has(this.#keyOf(each))
    }
  }

  has(client: ClientId): boolean {
    return this.#byClient.has(client)
  }

  /** @returns a refusal if it is known at once; a later one goes to `worker.ended` */
  join(client: ClientState, wish: Wish, worker: Worker): Membership | Refusal {
    const { groups, groupJournal, levelGate, readingRights } = this.#needs
    if (!readingRights.mayUseFilter(client, wish.filter)) return forbidden
    // Their dead letters would be public.
    if (isReservedTopic(wish.filter) && !isDeadLetterTopic(wish.filter))
      return refusal('malformed', 'a group cannot consume an inbox or $sys/events')
    if (filtersOverlap(wish.filter, `$dead/${wish.name}/#`))
      return refusal('malformed', 'a group cannot consume its own dead letters')
    const denied = this.#whyDenied(client, wish)
    if (denied !== undefined) return denied
    if ((this.#byClient.get(client.id)?.size ?? 0) >= maxPerClient)
      return refusal('no-room', `a connection joins at most ${maxPerClient} groups`)
    const whyNot = this.#whyNotJoin(client, wish)
    if (whyNot !== undefined) return whyNot
    const info = levelGate.open('group')
    if (info !== undefined)
      return refusal(levelGate.needsOperator('group') ? 'unsupported-version' : 'unavailable', info)
    const noRoom = this.#takeRoom(client.member!, groups.idOf(wish), this.#serial + 1)
    if (noRoom !== undefined) return refusal('no-room', noRoom)
    const membership = new Membership(groupJournal, client, wish, worker, groups.idOf(wish), ++this.#serial)
    add(this.#byGroup, membership.group, membership)
    add(this.#byClient, client.id, membership)
    this.#logJoin(membership)
    return membership
  }

  /** @param isLost its jobs count as failed; otherwise they are returned */
  leave(membership: Membership, isLost: boolean): Ticket {
    const { group, serial: member, client } = membership
    remove(this.#byGroup, group, membership)
    remove(this.#byClient, client.id, membership)
    this.#due.delete(membership)
    membership.jobs.clear()
    return this.#needs.groupJournal.add({ does: 'leave', group, member, isLost })
  }

  /** Calls `retry` once, after the next change of the ACLs. */
  whenRulesChange(client: ClientId, retry: () => void): void {
    this.#waiting.set(client, retry)
  }

  clientLeft({ id }: ClientState): void {
    this.#waiting.delete(id)
    for (const membership of this.#byClient.get(id) ?? []) this.leave(membership, true)
  }

  /** After each turn's entries have been applied. */
  flush(): void {
    if (this.#byGroup.size + this.#waiting.size + this.#renewed.size === 0) return
    this.#followRules()
    for (const id of this.#changed) for (const each of this.#byGroup.get(id) ?? []) this.#due.add(each)
    this.#changed.clear()
    for (const membership of this.#due) if (this.#advance(membership)) this.#due.delete(membership)
  }

  tick(): void {
    const { time, readFlow } = this.#needs
    if (time.nowMs < this.#timeoutMs) return
    const hasStalled = time.nowMs - this.#timeoutMs > stallMs
    this.#timeoutMs = Infinity
    for (const each of this.#all()) {
      const { leaseMs = Infinity } = each.wish
      if (each.jobs.size === 0) continue
      if (hasStalled || readFlow.isPausedByServer(each.client)) each.renewedMs = time.nowMs
      if (time.nowMs < each.renewedMs + leaseMs) this.#watch(each)
      else this.#end(each, refusal('unavailable', `the lease was not renewed within ${leaseMs} ms`), true)
    }
  }

  nextDeadlineMs(): number | undefined {
    return this.#timeoutMs === Infinity ? undefined : this.#timeoutMs
  }

  /** A member that has lost its permission leaves, and returns its jobs. */
  #followRules(): void {
    const { now } = this.#needs.permissions
    const hasChanged = this.#rules !== now
    if (!hasChanged && this.#renewed.size === 0) return
    this.#rules = now
    const renewed = [...this.#renewed].flatMap((id) => [...(this.#byClient.get(id) ?? [])])
    this.#renewed.clear()
    for (const each of hasChanged ? this.#all() : renewed) {
      // Ending one membership may close its connection.
      if (this.#byClient.get(each.client.id)?.has(each) !== true) continue
      const denied = this.#whyDenied(each.client, each.wish)
      if (denied !== undefined) this.#end(each, denied, false)
    }
    for (const [id, retry] of hasChanged ? [...this.#waiting] : []) {
      this.#waiting.delete(id)
      retry()
    }
  }

  #whyDenied({ member }: ClientState, wish: Wish): Refusal | undefined {
    return whyNoMember(this.#needs.permissions.now, this.#needs.groups, member!, wish)
  }

  /** A conflict names the group's filter only to a client that may read it. */
  #whyNotJoin({ member }: ClientState, wish: Wish): Refusal | undefined {
    const { groups, permissions } = this.#needs
    return groups.whyNotJoin(wish, (filter) => permissions.now.opens(member!, filter))
  }

  /** @returns why the user has no room for this membership, or for a new group */
  #takeRoom({ username, rules }: Member, id: string, serial: number): string | undefined {
    const { groups, quotas, self } = this.#needs
    const members = groups.all.get(id)?.members
    if (members !== undefined && members.size > maxGroupMembers / 2) {
      const own = [...members.values()].filter((each) => each.username === username).length
      if (fairRoom(maxGroupMembers - members.size, own) < 1)
        return `${username} has used its share of the ${maxGroupMembers} members of this group`
    }
    return takeAll(username, [
      [quotas.groups, `${id}/g`, members === undefined ? 1 : 0],
      [quotas.groupMemory, `${id}/m${memberKey(self.publisher, serial)}`, heapCosts.groupMember(rules)],
    ])
  }

  /** @returns false: call again after the next turn */
  #advance(membership: Membership): boolean {
    const { groups, groupJournal } = this.#needs
    if (membership.isDeleted) {
      this.#end(membership, refusal('group-deleted', 'an operator has deleted the group'), false)
      return true
    }
    if (membership.ticket.n > groupJournal.committed) return false
    const group = groups.all.get(membership.group)
    if (group?.members.has(this.#keyOf(membership)) !== true) {
      const whyNot = this.#whyNotJoin(membership.client, membership.wish)
      // Without a reason, this server was wrongly declared gone, or a snapshot has replaced the table.
      if (whyNot === undefined) this.#logJoin(membership)
      else this.#end(membership, whyNot, false)
      return false
    }
    if (!membership.isConfirmed) membership.worker.joined()
    membership.isConfirmed = true
    return this.#hand(membership, group)
  }

  /** @returns whether the worker has all its leases */
  #hand(membership: Membership, group: Group): boolean {
    const { streams, jobsReader, readingRights, time } = this.#needs
    const { client, handed, jobs } = membership
    const leases = group.leasesOf(this.#keyOf(membership))
    for (const key of handed) if (!leases.has(key)) handed.delete(key)
    for (const [key, { indexes, attempt }] of leases) {
      if (handed.has(key)) continue
      // It may still run jobs whose leases a merge or a wrong `gone` has taken from it.
      if (jobs.size > 0 && jobs.size + indexes.length > membership.capacity) return false
      const found = streams.isBlocked(client.id) ? undefined : jobsReader.read(group.row.filter, indexes)
      if (found === undefined) return false
      handed.add(key)
      const slices = found.filter(({ run, index }) => readingRights.mayReadPast(client.id, run.topic, index))
      if (slices.length < indexes.length) {
        // A renewed token has other ACLs than those by which the root chooses.
        if (membership.rules !== client.member!.rules) this.#logJoin(membership)
        const [here, kept] = [indexesOf(found), indexesOf(slices)]
        for (const index of indexes)
          if (!kept.has(index)) membership.report(key, index, here.has(index) ? 'denied' : 'lacked')
      }
      if (slices.length === 0) continue
      if (jobs.size === 0) membership.renewedMs = time.nowMs
      const first = membership.lastJob + 1
      for (const { index } of slices) jobs.set(++membership.lastJob, { lease: key, index })
      this.#watch(membership)
      membership.worker.take(slices, first, attempt)
    }
    return true
  }

  #logJoin(membership: Membership): void {
    const { groupJournal, commit } = this.#needs
    const { group, serial: member, capacity, client, wish } = membership
    const { name, filter, lifetime, maxAttempts, backoffMs } = wish
    const { username, rules } = client.member!
    const at = groupJournal.positionAt(commit.applied)
    membership.rules = rules
    membership.ticket = groupJournal.add({
      does: 'join',
      group,
      member,
      name,
      filter,
      lifetime,
      maxAttempts,
      backoffMs,
      username,
      rules: expandedRules(client.member!),
      capacity,
      at,
    })
    this.#due.add(membership)
  }

  #end(membership: Membership, why: Refusal, isLost: boolean): void {
    this.leave(membership, isLost)
    membership.worker.ended(why)
  }

  #watch({ renewedMs, wish: { leaseMs = Infinity } }: Membership): void {
    this.#timeoutMs = Math.min(this.#timeoutMs, renewedMs + leaseMs)
  }

  #keyOf({ serial }: Membership): string {
    return memberKey(this.#needs.self.publisher, serial)
  }

  #all(): Membership[] {
    return [...this.#byClient.values()].flatMap((memberships) => [...memberships])
  }
}

function add<Key>(sets: Map<Key, Set<Membership>>, key: Key, membership: Membership): void {
  sets.set(key, (sets.get(key) ?? new Set<Membership>()).add(membership))
}

function remove<Key>(sets: Map<Key, Set<Membership>>, key: Key, membership: Membership): void {
  if (sets.get(key)?.delete(membership) === true && sets.get(key)!.size === 0) sets.delete(key)
}
