/**
 * Tells a server that cannot commit whether others may be committing without it. Only then does it help to send its
 * clients away. It dials every known server: one whose kernel accepts the connection is slow rather than cut off.
 */
import { serverNameOf, type Address, type LinkId } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { LinkOwner } from '../links/link-owner.js'
import type { LinkTable } from '../links/link-table.js'
import type { Timers } from '../links/timers.js'
import type { Children } from '../tree/children.js'
import type { Deadpool } from '../tree/deadpool.js'
import type { Arbiter } from './arbiter.js'
import type { ClusterMode } from './cluster-mode.js'

/** A tunnel or proxy between two servers accepts connections through a partition, so slowness is believed only so long. */
const slowForMs = 30_000

export interface ReachCheckNeeds extends Pick<Shared, 'options' | 'time' | 'turnChanges'> {
  readonly links: Pick<LinkTable, 'close' | 'dial'>
  readonly timers: Pick<Timers, 'attachTimeoutMs'>
  readonly children: Pick<Children, 'sample'>
  readonly deadpool: Pick<Deadpool, 'candidates'>
  readonly clusterMode: Pick<ClusterMode, 'minInSync'>
  readonly arbiter: Pick<Arbiter, 'member' | 'recordShownSince' | 'refresh'>
}

interface Round {
  readonly dials: Map<LinkId, { readonly address: Address; isAccepted: boolean }>
  readonly endsMs: number
}

export class ReachCheck implements LinkOwner {
  /** The result of the last round. */
  mayOthersCommit = false
  #sinceMs = 0
  #round: Round | undefined

  constructor(private readonly needs: ReachCheckNeeds) {}

  /** Repeats the check until `stop`. */
  start(): void {
    if (this.#round !== undefined) return
    this.#sinceMs = this.needs.time.nowMs
    this.#beginRound()
  }

  stop(): void {
    for (const link of this.#round?.dials.keys() ?? []) this.needs.links.close(link)
    this.#round = undefined
    this.mayOthersCommit = false
  }

  connected(link: LinkId): void {
    const dial = this.#round?.dials.get(link)
    if (dial !== undefined) dial.isAccepted = true
  }

  opened(link: LinkId): void {
    this.connected(link)
    this.needs.links.close(link)
  }

  message(): string {
    return 'nothing was asked'
  }

  lost(link: LinkId): void {
    const dial = this.#round?.dials.get(link)
    if (dial !== undefined) dial.isAccepted = false
  }

  tick(): void {
    const { time, options, turnChanges } = this.needs
    const round = this.#round
    if (round === undefined || time.nowMs < round.endsMs) return
    // If this process is itself late, it may not have read the answers yet.
    const isOnTime = time.nowMs < round.endsMs + options.timing.heartbeatEveryMs
    const mayOthersCommit = isOnTime && this.#judge(round)
    this.stop()
    this.mayOthersCommit = mayOthersCommit
    turnChanges.note()
    this.#beginRound()
  }

  nextDeadlineMs(): number | undefined {
    return this.#round?.endsMs
  }

  #beginRound(): void {
    const { links, deadpool, time, timers, arbiter, options } = this.needs
    const dials: Round['dials'] = new Map()
    for (const address of deadpool.candidates())
      dials.set(links.dial(address, 'reach-check'), { address, isAccepted: false })
    this.#round = { dials, endsMs: time.nowMs + timers.attachTimeoutMs() }
    arbiter.refresh(options.timing.heartbeatEveryMs)
  }

  #judge(round: Round): boolean {
    const { arbiter, children, clusterMode, time, timers } = this.needs
    const members = arbiter.recordShownSince(time.nowMs - 2 * timers.attachTimeoutMs())?.members
    // Every commit needs every member.
    if (members?.includes(arbiter.member) === true) return false
    if (time.nowMs >= this.#sinceMs + slowForMs) return true
    const dials = [...round.dials.values()]
    const reached = dials.filter(({ isAccepted }) => isAccepted).map(({ address }) => address)
    if (members === undefined) return dials.length - reached.length >= clusterMode.minInSync
    const names = new Set<string>([...reached, ...children.sample()].map(({ name }) => name))
    return !members.some((member) => names.has(serverNameOf(member)))
  }
}
