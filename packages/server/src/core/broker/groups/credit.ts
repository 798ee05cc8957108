/** Spreads jobs over the members of one group that have free capacity, within one turn. */
import type { LogIndex } from '@jwp/protocol'
import type { AccessRules } from '../acl/access-rules.js'
import type { Group } from './group-rows.js'
import type { LeaseRow, MemberRow, Share } from './rows.js'

interface Taker {
  readonly key: string
  readonly row: MemberRow
  load: number
  /** Its jobs that may crash it, and how many of them the strictest allows. */
  suspects: number
  maxSuspects: number
  /** It holds a job that has no attempt to spare. */
  hasLast: boolean
}

/** What decides which members can take a job. */
export interface Job extends Pick<LeaseRow, 'attempt' | 'isSuspect' | 'lackedBy'> {
  /** Undefined: not read yet. */
  readonly topic?: string | undefined
}

/** Earlier attempts are unrestricted, since most members are lost for reasons that have nothing to do with their jobs. */
const firstSuspectAttempt = 3

export class Credit {
  /** The next to take a job comes first. */
  readonly #takers: Taker[] = []
  /** How many more jobs the members take together. */
  free = 0

  /** @param rotation varies the order of equally loaded members */
  constructor(
    private readonly group: Group,
    private readonly rules: AccessRules,
    rotation: number,
    settled: ReadonlyMap<string, number>,
  ) {
    for (const [key, row] of group.members) {
      const load = group.jobsOf(key) - (settled.get(key) ?? 0)
      const leases = [...group.leasesOf(key).values()]
      if (load >= row.capacity || leases.some((lease) => this.runsAlone(lease))) continue
      const taker = { key, row, load, suspects: 0, maxSuspects: Infinity, hasLast: false }
      for (const lease of leases) this.#hold(taker, lease, lease.indexes.length)
      this.#takers.push(taker)
      this.free += row.capacity - load
    }
    this.#takers.push(...this.#takers.splice(0, rotation % Math.max(1, this.#takers.length)))
    this.#takers.sort((a, b) => a.load / a.row.capacity - b.load / b.row.capacity)
  }

  /** A suspect's last attempt runs with no other job, so that a message that kills workers takes no other along. */
  runsAlone(job: Job): boolean {
    return job.isSuspect === true && this.#isLast(job)
  }

  /** Whether any member may read this topic, however busy it is. */
  isReadable(topic: string): boolean {
    return [...this.group.members.values()].some((row) => this.#mayRead(row, topic))
  }

  hasTakerFor(job: Job): boolean {
    return this.#takers.some((taker) => this.#canTake(taker, job))
  }

  /** @returns the member that gets the job; undefined: none that can take it is free */
  take(job: Job): string | undefined {
    const taker = this.#next((each) => this.#canTake(each, job))
    if (taker === undefined) return undefined
    this.free--
    this.#hold(taker, job, 1)
    if (++taker.load < taker.row.capacity) this.#takers.push(taker)
    return taker.key
  }

  /** Reserves a whole member. @returns it if it is idle; otherwise it gets no job until it is */
  takeAlone(job: Job): string | undefined {
    const taker =
      this.#next((each) => each.load === 0 && this.#canTake(each, job)) ??
      this.#next((each) => this.#canTake(each, job))
    if (taker === undefined) return undefined
    this.free -= taker.row.capacity - taker.load
    return taker.load === 0 ? taker.key : undefined
  }

  #next(fits: (taker: Taker) => boolean): Taker | undefined {
    const at = this.#takers.findIndex(fits)
    return at === -1 ? undefined : at === 0 ? this.#takers.shift() : this.#takers.splice(at, 1)[0]
  }

  #canTake({ row, suspects, maxSuspects, hasLast }: Taker, job: Job): boolean {
    const { topic, lackedBy } = job
    if (lackedBy?.includes(row.home) === true || (topic !== undefined && !this.#mayRead(row, topic)))
      return false
    if (this.runsAlone(job)) return true
    const most = this.#maxSuspects(row, job)
    if (most === Infinity) return suspects === 0 || job.attempt === 1 || !this.#isLast(job)
    return !hasLast && suspects < Math.min(most, maxSuspects)
  }

  #hold(taker: Taker, job: Job, count: number): void {
    const most = this.#maxSuspects(taker.row, job)
    taker.hasLast ||= job.attempt > 1 && this.#isLast(job)
    taker.maxSuspects = Math.min(taker.maxSuspects, most)
    if (most < Infinity) taker.suspects += count
  }

  /**
   * How many suspects may share a member with this one, itself included: half its capacity, and half again with each
   * attempt, down to one before the last. The remaining capacity is for other jobs. Infinity: it is unrestricted.
   */
  #maxSuspects({ capacity }: MemberRow, { isSuspect, attempt }: Job): number {
    const { maxAttempts } = this.group.row
    if (isSuspect !== true || maxAttempts === 0 || attempt < firstSuspectAttempt) return Infinity
    if (attempt > firstSuspectAttempt && attempt >= maxAttempts - 1) return 1
    return Math.max(1, Math.floor(capacity / 2 ** (attempt - firstSuspectAttempt + 1)))
  }

  #isLast({ attempt }: Job): boolean {
    const { maxAttempts } = this.group.row
    return maxAttempts > 0 && attempt >= maxAttempts
  }

  #mayRead({ username, rules }: MemberRow, topic: string): boolean {
    return this.rules.allows({ username, rules, isAnyClient: true }, 'subscribe', topic)
  }
}

/** Collects jobs by their destination. */
export class Shares {
  readonly #shares = new Map<string, Share & { readonly indexes: LogIndex[] }>()

  get all(): Share[] {
    return [...this.#shares.values()]
  }

  add(index: LogIndex, to: Omit<Share, 'indexes'>): void {
    const key = to.member ?? to.end ?? `/${to.topic}`
    const share = this.#shares.get(key)
    if (share === undefined) this.#shares.set(key, { ...to, indexes: [index] })
    else share.indexes.push(index)
  }
}
