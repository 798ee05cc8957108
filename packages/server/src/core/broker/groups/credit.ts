/** Spreads jobs over the members of one group that have free capacity, within one turn. */
import type { LogIndex } from '@jwp/protocol'
import type { AccessRules } from '../acl/access-rules.js'
import type { Group } from './group-rows.js'
import type { LeaseRow, MemberRow, Share } from './rows.js'

interface Candidate {
  readonly key: string
  readonly row: MemberRow
  load: number
  /**
   * The number of the member's jobs that are suspected of crashing workers. `maxSuspects` is the strictest limit among
   * them.
   */
  suspects: number
  maxSuspects: number
  /** The member holds a retried job that is on its last attempt. */
  hasLast: boolean
}

/** The properties of a job that decide which members can run it. */
export interface Job extends Pick<LeaseRow, 'attempt' | 'isSuspect' | 'lackedBy'> {
  /** The job's topic, or undefined if its message has not been read yet. */
  readonly topic?: string | undefined
}

/**
 * The attempt from which jobs that may have crashed a worker are kept apart. Earlier attempts are unrestricted, since
 * most members are lost for reasons unrelated to their jobs.
 */
const firstSuspectAttempt = 3

export class Credit {
  /** The members with free capacity, in the order in which they get jobs. */
  readonly #candidates: Candidate[] = []
  /** The total free capacity of the members, in jobs. */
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
      const candidate = { key, row, load, suspects: 0, maxSuspects: Infinity, hasLast: false }
      for (const lease of leases) this.#hold(candidate, lease, lease.indexes.length)
      this.#candidates.push(candidate)
      this.free += row.capacity - load
    }
    this.#candidates.push(...this.#candidates.splice(0, rotation % Math.max(1, this.#candidates.length)))
    this.#candidates.sort((a, b) => a.load / a.row.capacity - b.load / b.row.capacity)
  }

  /**
   * Whether the job needs a member to itself: it is suspected of crashing workers, and this is its last attempt. It
   * then cannot make other jobs fail.
   */
  runsAlone(job: Job): boolean {
    return job.isSuspect === true && this.#isLast(job)
  }

  /** Whether any member may read this topic, however busy it is. */
  isReadable(topic: string): boolean {
    return [...this.group.members.values()].some((row) => this.#mayRead(row, topic))
  }

  hasMemberFor(job: Job): boolean {
    return this.#candidates.some((candidate) => this.#canTake(candidate, job))
  }

  /** Assigns the job to a member. @returns the member's key, or undefined if no eligible member has free capacity */
  take(job: Job): string | undefined {
    const candidate = this.#next((each) => this.#canTake(each, job))
    if (candidate === undefined) return undefined
    this.free--
    this.#hold(candidate, job, 1)
    if (++candidate.load < candidate.row.capacity) this.#candidates.push(candidate)
    return candidate.key
  }

  /**
   * Reserves a group member's whole capacity for a job that must run alone. If that member is busy, it gets no more
   * jobs, so that it becomes idle.
   * @returns the member's key if it is idle already
   */
  takeAlone(job: Job): string | undefined {
    const candidate =
      this.#next((each) => each.load === 0 && this.#canTake(each, job)) ??
      this.#next((each) => this.#canTake(each, job))
    if (candidate === undefined) return undefined
    this.free -= candidate.row.capacity - candidate.load
    return candidate.load === 0 ? candidate.key : undefined
  }

  #next(fits: (candidate: Candidate) => boolean): Candidate | undefined {
    const at = this.#candidates.findIndex(fits)
    return at === -1 ? undefined : at === 0 ? this.#candidates.shift() : this.#candidates.splice(at, 1)[0]
  }

  #canTake({ row, suspects, maxSuspects, hasLast }: Candidate, job: Job): boolean {
    const { topic, lackedBy } = job
    if (lackedBy?.includes(row.home) === true || (topic !== undefined && !this.#mayRead(row, topic)))
      return false
    if (this.runsAlone(job)) return true
    const most = this.#maxSuspects(row, job)
    if (most === Infinity) return suspects === 0 || job.attempt === 1 || !this.#isLast(job)
    return !hasLast && suspects < Math.min(most, maxSuspects)
  }

  #hold(candidate: Candidate, job: Job, count: number): void {
    const most = this.#maxSuspects(candidate.row, job)
    candidate.hasLast ||= job.attempt > 1 && this.#isLast(job)
    candidate.maxSuspects = Math.min(candidate.maxSuspects, most)
    if (most < Infinity) candidate.suspects += count
  }

  /**
   * For a job that is suspected of crashing workers, the most suspect jobs that its member may hold at once, including
   * this one. The limit starts at half the member's capacity, halves with each further attempt, and is 1 from the
   * second-last attempt on. Returns Infinity if no limit applies to the job.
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

/**
 * Groups jobs by what the root has decided for them: the member that gets them, the way they end, or the topic for
 * which they await a member.
 */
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
