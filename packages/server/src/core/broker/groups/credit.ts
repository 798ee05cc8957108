/** Spreads jobs over the members of one group that have free capacity, within one turn. */
import type { LogIndex } from '@jwp/protocol'
import type { AccessRules } from '../acl/access-rules.js'
import type { Group } from './group-rows.js'
import type { LeaseRow, MemberRow, Share } from './rows.js'

interface Taker {
  readonly key: string
  readonly row: MemberRow
  load: number
}

/** What decides which members can take a job. */
export interface Job extends Pick<LeaseRow, 'lackedBy'> {
  readonly topic: string
}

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
      const isAlone = [...group.leasesOf(key).values()].some((lease) => group.runsAlone(lease))
      const load = group.jobsOf(key) - (settled.get(key) ?? 0)
      if (isAlone || load >= row.capacity) continue
      this.#takers.push({ key, row, load })
      this.free += row.capacity - load
    }
    this.#takers.push(...this.#takers.splice(0, rotation % Math.max(1, this.#takers.length)))
    this.#takers.sort((a, b) => a.load / a.row.capacity - b.load / b.row.capacity)
  }

  /** Whether any member may read this topic, however busy it is. */
  isReadable(topic: string): boolean {
    return [...this.group.members.values()].some((row) => this.#mayRead(row, topic))
  }

  hasTakerFor(job: Job): boolean {
    return this.#takers.some(({ row }) => this.#canTake(row, job))
  }

  /** @returns the member that gets the job; undefined: none that can take it is free */
  take(job: Job): string | undefined {
    const taker = this.#next(job)
    if (taker === undefined) return undefined
    this.free--
    if (++taker.load < taker.row.capacity) this.#takers.push(taker)
    return taker.key
  }

  /** Reserves a whole member. @returns it if it is idle; otherwise it gets no job until it is */
  takeAlone(job: Job): string | undefined {
    const taker = this.#next(job)
    if (taker === undefined) return undefined
    this.free -= taker.row.capacity - taker.load
    return taker.load === 0 ? taker.key : undefined
  }

  #next(job: Job): Taker | undefined {
    const at = this.#takers.findIndex(({ row }) => this.#canTake(row, job))
    return at === -1 ? undefined : this.#takers.splice(at, 1)[0]
  }

  #canTake(row: MemberRow, { topic, lackedBy }: Job): boolean {
    return lackedBy?.includes(row.home) !== true && this.#mayRead(row, topic)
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
