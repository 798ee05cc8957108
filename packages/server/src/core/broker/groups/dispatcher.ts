/** The root gives jobs to members with free capacity, retries them, and publishes dead letters. */
import { deadLetterTopicOf, isDeadLetterTopic, unixMsOfTimestamp, type Timestamp } from '@jwp/protocol'
import type { Outbox } from '../../outbox.js'
import type { Commit } from '../../replication/log/commit.js'
import type { Log } from '../../replication/log/log.js'
import type { OwnEntries } from '../../replication/log/own-entries.js'
import type { WallClock } from '../../replication/log/wall-clock.js'
import type { RoleKeeper } from '../../replication/tree/role.js'
import type { TurnTime } from '../../turn-time.js'
import type { AccessRules } from '../acl/access-rules.js'
import type { Permissions } from '../acl/permissions.js'
import type { MessageCodec } from '../message-codec.js'
import { noWait, type Journal } from '../persistent/journal.js'
import type { PersistentSessions } from '../persistent/persistent-sessions.js'
import { heapCosts } from '../quotas/heap-costs.js'
import type { Quotas } from '../quotas/quotas.js'
import { Credit, Shares, type Job } from './credit.js'
import type { Group } from './group-rows.js'
import type { Groups } from './groups.js'
import { indexesOf, type JobsReader } from './jobs-reader.js'
import type { GroupRow, LeaseRow, Operation } from './rows.js'
import { SettledAhead, type SettledAheadNeeds } from './settled-ahead.js'

export interface DispatcherNeeds {
  readonly time: TurnTime
  readonly role: Pick<RoleKeeper, 'isRoot'>
  readonly log: Pick<Log, 'activitiesBetween' | 'epochAt' | 'lastEpoch' | 'lastTimestamp'>
  readonly commit: Pick<Commit, 'applied'>
  readonly calendar: Pick<WallClock, 'hybridMs'>
  readonly permissions: Pick<Permissions, 'now'>
  readonly codec: Pick<MessageCodec, 'forRepublishing'>
  readonly ownEntries: Pick<OwnEntries, 'publishActivity'>
  readonly outbox: Pick<Outbox, 'report'>
  readonly groups: Pick<Groups, 'all' | 'isUnused' | 'listeners'>
  readonly persistent: Pick<PersistentSessions, 'hasShare'>
  readonly groupJournal: Pick<Journal<Operation>, 'add' | 'committed'>
  readonly quotas: Pick<Quotas, 'groupMemory'>
  readonly jobsReader: Pick<JobsReader, 'next' | 'read'>
}

/** How long a transient group waits for a member, so that it survives a failover. */
const lingerMs = 10_000
/** How often idle groups are visited: their cursors follow the log, and unused ones end. */
const sweepEveryMs = 30_000
/** How soon to look again for messages that are being copied. */
const pollMs = 200
/** A group takes no new jobs while this many wait for a retry or for a permitted member. */
const maxWaiting = 10_000
/** Leases whose messages are read per group and turn. */
const maxRetries = 256
/** Jobs that a group may have in leases whatever its owner's quota, so that it makes progress. */
const leastJobs = 8
/** At most: a lease may have a single job. */
const leasedJobBytes = heapCosts.groupLease + heapCosts.groupJob

export class Dispatcher {
  readonly #needs: DispatcherNeeds
  readonly #settledAhead: SettledAhead
  readonly #changed = new Set<string>()
  /** When each group needs another look without a change. */
  readonly #timers = new Map<string, number>()
  #dueMs = Infinity
  #sweepMs = 0
  #term: string | undefined
  #rules: AccessRules | undefined
  #rotation = 0
  /** What it logged last. Until that is committed, the table shows those jobs as unassigned. */
  #ticket = noWait

  constructor(needs: DispatcherNeeds & SettledAheadNeeds) {
    this.#settledAhead = new SettledAhead(needs)
    this.#needs = needs
    needs.groups.listeners.push((id) => {
      if (needs.role.isRoot) this.#changed.add(id)
    })
  }

  /** After each turn's entries have been applied. */
  flush(): void {
    const { groups, time, log, permissions } = this.#needs
    if (groups.all.size + this.#timers.size + this.#changed.size === 0 || !this.#isReady) return
    const isSweep = time.nowMs >= this.#sweepMs
    if (isSweep) this.#sweepMs = time.nowMs + sweepEveryMs
    if (isSweep || this.#term !== log.lastEpoch || this.#rules !== permissions.now)
      for (const id of groups.all.keys()) this.#changed.add(id)
    this.#term = log.lastEpoch
    this.#rules = permissions.now
    if (time.nowMs >= this.#dueMs)
      for (const [id, atMs] of this.#timers) if (atMs <= time.nowMs) this.#changed.add(id)
    this.#settledAhead.read(this.#changed)
    if (this.#changed.size === 0) return
    for (const id of this.#changed) {
      this.#timers.delete(id)
      const group = groups.all.get(id)
      if (group !== undefined) this.#dispatch(group, isSweep)
    }
    this.#changed.clear()
    this.#dueMs = Math.min(...this.#timers.values())
  }

  nextDeadlineMs(): number | undefined {
    return this.#dueMs < Infinity && this.#isReady ? this.#dueMs : undefined
  }

  /** It is the root, and has applied the start of its term and all its own operations. */
  get #isReady(): boolean {
    const { groups, role, log, commit, groupJournal } = this.#needs
    if (groups.all.size === 0 || !role.isRoot) return false
    return this.#ticket.n <= groupJournal.committed && log.epochAt(commit.applied) === log.lastEpoch
  }

  #dispatch(group: Group, isSweep: boolean): void {
    const { groups, permissions } = this.#needs
    const { id, row } = group
    const term = this.#term!
    const isOver = row.lifetime !== 'durable' && groups.isUnused(group)
    if (isOver && (row.lifetime === 'shared' || this.#isDue(id, row.leftAt, lingerMs)))
      return this.#log({ does: 'expire', group: id, term })
    const credit = new Credit(group, permissions.now, this.#rotation++, this.#settledAhead.of(group))
    let retries = 0
    for (const [key, lease] of group.leasesOf(undefined)) {
      const isDead = row.maxAttempts > 0 && lease.attempt > row.maxAttempts
      const isMissed = !isDead && group.isOutOfReach(lease)
      const needsMember = !isDead && !isMissed
      const { indexes, topic, lackedBy } = lease
      if (needsMember && (credit.free === 0 || !this.#isDue(id, lease.dueAt ?? 0))) continue
      if (needsMember && topic !== undefined && !credit.hasTakerFor({ topic, lackedBy })) continue
      if (++retries > maxRetries) return this.#lookAgain(id, this.#needs.time.nowMs + pollMs)
      const shares = isMissed
        ? [{ indexes, end: 'missed' } as const]
        : this.#retry(group, lease, isDead ? undefined : credit).all
      if (shares.length > 0) this.#log({ does: 'retry', group: id, term, lease: key, shares })
    }
    const limit = group.jobsOf(undefined) < maxWaiting ? Math.min(credit.free, this.#roomOf(group)) : 0
    if (limit > 0 || isSweep) this.#assign(group, credit, limit, isSweep)
  }

  /** How many more jobs fit its owner's quota. The others wait in the backlog. */
  #roomOf({ owner, leaseBytes }: Group): number {
    const room = this.#needs.quotas.groupMemory.roomOf(owner)
    return Math.floor(Math.max(room / leasedJobBytes, leastJobs - leaseBytes / leasedJobBytes, 0))
  }

  #assign(group: Group, credit: Credit, limit: number, isSweep: boolean): void {
    const { jobsReader, log, commit, time, outbox, quotas } = this.#needs
    const { id, row } = group
    const { slices, to, missed } = jobsReader.next(row, limit)
    const shares = new Shares()
    for (const { run, index } of slices)
      for (let k = 0; k < run.count; k++) this.#give(group, credit, shares, index + k, { topic: run.topic! })
    const isCutShort = limit > 0 && slices.length === 0 && to < commit.applied
    if (isCutShort) this.#lookAgain(id, time.nowMs + pollMs)
    const hasMoved = (isSweep || isCutShort) && log.activitiesBetween(row.cursor, to) > 0
    if (slices.length === 0 && missed === 0 && !hasMoved) return
    const jobs = slices.reduce((sum, { run }) => sum + run.count, 0)
    quotas.groupMemory.claim(
      `${id}/g`,
      group.owner,
      shares.all.length * heapCosts.groupLease + jobs * heapCosts.groupJob,
    )
    this.#log({
      does: 'assign',
      group: id,
      term: this.#term!,
      from: row.cursor,
      to,
      missed,
      shares: shares.all,
    })
    if (missed === 0) return
    const info = `up to ${missed} jobs of the group ${JSON.stringify(row.name)} are past their retention`
    outbox.report({ event: 'warning', info })
  }

  #give({ row }: Group, credit: Credit, shares: Shares, index: number, job: Job): void {
    const { topic } = job
    const member = credit.take(job)
    if (member !== undefined) shares.add(index, { member })
    else if (!credit.isReadable(topic) && this.#skipsUnreadable(row)) shares.add(index, { end: 'skipped' })
    else shares.add(index, { topic })
  }

  /**
   * As any MQTT subscription, a shared one leaves out what its sessions may not read. But while a denied member leaves,
   * an offline session may still be owed the job.
   */
  #skipsUnreadable({ lifetime, name, filter }: GroupRow): boolean {
    if (lifetime !== 'shared') return false
    return isDeadLetterTopic(filter) || !this.#needs.persistent.hasShare(`$share/${name}/${filter}`)
  }

  /** @param credit undefined: its attempts are used up */
  #retry(group: Group, lease: LeaseRow, credit: Credit | undefined): Shares {
    const { jobsReader, codec, ownEntries, time } = this.#needs
    const { name, filter } = group.row
    const shares = new Shares()
    const indexes = lease.indexes.slice(0, credit?.free)
    const slices = jobsReader.read(filter, indexes)
    if (slices === undefined) {
      this.#lookAgain(group.id, time.nowMs + pollMs)
      return shares
    }
    const found = indexesOf(slices)
    for (const index of indexes) if (!found.has(index)) shares.add(index, { end: 'missed' })
    for (const { run, index } of slices) {
      const topic = run.topic!
      const job = { topic, lackedBy: lease.lackedBy }
      if (credit === undefined) {
        // Before the operation that ends the job, so that a crash between them only repeats the dead letter.
        const body = codec.forRepublishing(run.bodyAt(0))
        ownEntries.publishActivity({ body, topic: deadLetterTopicOf(name, topic), retain: undefined })
        shares.add(index, { end: 'dead' })
      } else if (group.runsAlone(lease) && credit.hasTakerFor(job)) {
        const member = credit.takeAlone(job)
        if (member !== undefined) shares.add(index, { member })
      } else if (credit.hasTakerFor(job) || (credit.free > 0 && lease.topic === undefined))
        this.#give(group, credit, shares, index, job)
    }
    return shares
  }

  /** Sets the group's timer if that time has not come. */
  #isDue(id: string, since: Timestamp, delayMs = 0): boolean {
    const { time, calendar, log } = this.#needs
    const nowMs = Math.max(calendar.hybridMs, unixMsOfTimestamp(log.lastTimestamp))
    const leftMs = since === 0 ? 0 : Math.ceil(unixMsOfTimestamp(since) + delayMs - nowMs)
    if (leftMs > 0) this.#lookAgain(id, time.nowMs + leftMs)
    return leftMs <= 0
  }

  #lookAgain(id: string, atMs: number): void {
    this.#timers.set(id, Math.min(atMs, this.#timers.get(id) ?? Infinity))
  }

  #log(operation: Operation): void {
    this.#ticket = this.#needs.groupJournal.add(operation)
  }
}
