/**
 * Tracks the root's in-sync children: those that have acknowledged up to the commit index. What all of them have
 * acknowledged is committed. They may succeed the root, in the order in which they caught up.
 */
import type { Ancestor, LinkId, LogIndex } from '@jwp/protocol'
import type { MemberId } from '@jwp/protocol/internal'
import { earliest } from '../../base/earliest.js'
import type { Shared } from '../../base/shared.js'
import type { LogFollower } from '../log/log-follower.js'
import type { Child } from '../tree/child.js'
import type { Children } from '../tree/children.js'
import type { RoleKeeper } from '../tree/role.js'
import type { ChildJoined, TreeListener } from '../tree/tree-listener.js'

interface SyncState {
  readonly child: Child
  /** The child's log equals ours up to this index. */
  acknowledged: LogIndex
  /** The child's rank in the order of catching up, or undefined if it is not in sync. */
  order: number | undefined
  /**
   * When the wait for the child's next acknowledgement began, or undefined if none is outstanding. Every
   * acknowledgement restarts the wait, even a partial one.
   */
  laggingSinceMs: number | undefined
}

export interface InSyncChildrenNeeds extends Pick<Shared, 'options' | 'time'> {
  readonly role: Pick<RoleKeeper, 'isRoot'>
  readonly children: Pick<Children, 'isDraining'>
  readonly downlink: { sentTo(link: LinkId): LogIndex }
  /**
   * Announces the list of the root's successors. All children must learn of a change before anything is committed
   * without a removed successor.
   */
  readonly topology: { announce(): void }
}

export class InSyncChildren implements TreeListener, LogFollower {
  readonly #states = new Map<LinkId, SyncState>()
  /** How many children have caught up so far. */
  #count = 0

  constructor(private readonly needs: InSyncChildrenNeeds) {}

  childJoined({ child }: ChildJoined): void {
    this.#states.set(child.link, {
      child,
      acknowledged: 0,
      order: undefined,
      laggingSinceMs: undefined,
    })
  }

  childLost({ link }: Child): void {
    const wasInSync = this.#states.get(link)?.order !== undefined
    this.#states.delete(link)
    if (this.needs.role.isRoot && wasInSync) this.needs.topology.announce()
  }

  becameRoot(): void {
    for (const state of this.#states.values()) {
      state.order = undefined
      state.acknowledged = 0
    }
  }

  truncateTo(end: LogIndex): void {
    for (const state of this.#states.values()) state.acknowledged = Math.min(state.acknowledged, end)
  }

  restartAt(): void {
    // Nothing to do: the children followed the replaced log, and are dropped.
  }

  isInSync(link: LinkId): boolean {
    return this.#states.get(link)?.order !== undefined
  }

  /** Entries were sent to this child and await acknowledgement. */
  awaitAck(link: LinkId): void {
    const state = this.#states.get(link)
    if (state !== undefined) state.laggingSinceMs ??= this.needs.time.nowMs
  }

  /** The child's log equals ours up to `index`. @param commit the index at which it becomes in sync */
  acknowledged(link: LinkId, index: LogIndex, commit: LogIndex): void {
    const state = this.#states.get(link)
    if (state === undefined) return
    const { time, downlink, topology } = this.needs
    const sent = downlink.sentTo(link)
    state.acknowledged = Math.max(state.acknowledged, Math.min(index, sent))
    state.laggingSinceMs = state.acknowledged < sent ? time.nowMs : undefined
    if (state.order !== undefined || state.acknowledged < commit) return
    state.order = ++this.#count
    topology.announce()
  }

  /** The lowest acknowledgement among the in-sync children; undefined if there are none. */
  acknowledgedByAll(): LogIndex | undefined {
    let slowest: LogIndex | undefined
    for (const { order, acknowledged } of this.#states.values())
      if (order !== undefined) slowest = Math.min(slowest ?? acknowledged, acknowledged)
    return slowest
  }

  /** The highest acknowledgement of any child. */
  acknowledgedByAny(): LogIndex {
    return Math.max(0, ...Array.from(this.#states.values(), ({ acknowledged }) => acknowledged))
  }

  /** Strict mode: the member ids of the in-sync children, which identify their data folders. */
  members(): MemberId[] {
    return this.#inSync().map(({ child }) => child.member!)
  }

  /** The index that this member has acknowledged, or 0 if it is not a child. */
  acknowledgedBy(member: MemberId): LogIndex {
    return this.#stateOf(member)?.acknowledged ?? 0
  }

  /** Whether this member is in sync and within the lag limit. */
  isPrompt(member: MemberId): boolean {
    const { time, options } = this.needs
    const { order, laggingSinceMs = Infinity } = this.#stateOf(member) ?? {}
    return order !== undefined && time.nowMs - laggingSinceMs < options.timing.coreLagLimitMs
  }

  #stateOf(member: MemberId): SyncState | undefined {
    for (const state of this.#states.values()) if (state.child.member === member) return state
    return undefined
  }

  /** The children that may replace the root, in order of succession. Draining ones come last. */
  heirs(): Ancestor[] {
    const isLate = ({ child }: SyncState): number => Number(this.needs.children.isDraining(child.link))
    return this.#inSync()
      .sort((a, b) => isLate(a) - isLate(b) || a.order! - b.order!)
      .map(({ child: { id, address } }) => ({ id, address }))
  }

  /** Whether a child that is not draining has every committed entry. */
  get hasSuccessor(): boolean {
    return this.hasSuccessorAt(0)
  }

  /** Whether an in-sync child that is not draining has acknowledged this index. */
  hasSuccessorAt(index: LogIndex): boolean {
    return this.#inSync().some(
      ({ child, acknowledged }) => acknowledged >= index && !this.needs.children.isDraining(child.link),
    )
  }

  /**
   * Removes slow children from the in-sync set, so that they do not block commits. They cannot succeed the root until
   * they have caught up.
   * @param mayDropAll drop the slow children even if no in-sync child would remain
   */
  dropLaggards(mayDropAll = false): void {
    const { time, options, topology } = this.needs
    const laggards: SyncState[] = []
    let isAnyPrompt = false
    for (const state of this.#states.values()) {
      if (state.order === undefined) continue
      if (time.nowMs - (state.laggingSinceMs ?? Infinity) < options.timing.coreLagLimitMs) isAnyPrompt = true
      else laggards.push(state)
    }
    if (laggards.length === 0 || !(isAnyPrompt || mayDropAll)) return
    for (const state of laggards) state.order = undefined
    topology.announce()
  }

  nextDeadlineMs(): number | undefined {
    const { time, options } = this.needs
    let nextMs: number | undefined
    for (const { order, laggingSinceMs } of this.#states.values()) {
      if (order === undefined || laggingSinceMs === undefined) continue
      const limitMs = laggingSinceMs + options.timing.coreLagLimitMs
      // Skip expired deadlines: if all children lag, none is dropped, and they would cause a busy loop.
      if (limitMs > time.nowMs) nextMs = earliest(nextMs, limitMs)
    }
    return nextMs
  }

  #inSync(): SyncState[] {
    return [...this.#states.values()].filter(({ order }) => order !== undefined)
  }
}
