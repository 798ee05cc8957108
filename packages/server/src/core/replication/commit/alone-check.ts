/**
 * Whether a childless root is certain to be alone; only then may it commit without acknowledgements. It is certain if
 * it was founded alone, if every known server refuses a liveness probe, or if none joins within the grace period.
 */
import type { LinkId } from '@jwp/protocol'
import type { TurnTime } from '../../base/turn-time.js'
import type { Children } from '../tree/children.js'
import type { Deadpool } from '../tree/deadpool.js'
import type { LinkOwner } from '../links/link-owner.js'
import type { LinkTable } from '../links/link-table.js'
import type { RoleKeeper } from '../tree/role.js'
import type { Timers } from '../links/timers.js'
import type { BecameRoot, TreeListener } from '../tree/tree-listener.js'

export interface AloneCheckNeeds {
  readonly time: TurnTime
  readonly timers: Pick<Timers, 'graceMs'>
  readonly role: Pick<RoleKeeper, 'isRoot'>
  readonly children: Pick<Children, 'count'>
  readonly deadpool: Pick<Deadpool, 'candidates'>
  readonly links: Pick<LinkTable, 'dial' | 'close'>
}

export class AloneCheck implements TreeListener, LinkOwner {
  #isCertain = false
  #aloneSinceMs = 0
  /** Open liveness probes. */
  #probes: Set<LinkId> | undefined

  constructor(private readonly needs: AloneCheckNeeds) {}

  becameRoot({ isCertainlyAlone }: BecameRoot): void {
    this.#isCertain = isCertainlyAlone
    this.#aloneSinceMs = this.needs.time.nowMs
  }

  parentFound(): void {
    this.#endProbe()
  }

  childJoined(): void {
    this.#isCertain = false
    this.#endProbe()
  }

  /**
   * When a root loses its last child, dials all known servers. Only if every connection is refused is it certain that
   * none of them is running.
   */
  childLost(): void {
    const { role, children, time, deadpool, links } = this.needs
    if (!role.isRoot || children.count > 0) return
    this.#aloneSinceMs = time.nowMs
    this.#isCertain = false
    this.#endProbe()
    this.#probes = new Set(deadpool.candidates().map((address) => links.dial(address, 'liveness-probe')))
    if (this.#probes.size === 0) this.#isCertain = true
  }

  opened(link: LinkId): void {
    if (this.#probes?.has(link) === true) this.#endProbe()
  }

  message(): string {
    return 'nothing was asked'
  }

  lost(link: LinkId, how: 'gone' | 'unreachable'): void {
    if (this.#probes?.delete(link) !== true) return
    if (how === 'unreachable') this.#endProbe()
    else if (this.#probes.size === 0) {
      this.#probes = undefined
      this.#isCertain = this.needs.role.isRoot && this.needs.children.count === 0
    }
  }

  mayCommitAlone(): boolean {
    return this.#isCertain || this.needs.time.nowMs >= this.certainAtMs()
  }

  /** Since when this root has had no children while other servers may be running; otherwise undefined. */
  get uncertainSinceMs(): number | undefined {
    const { role, children } = this.needs
    return role.isRoot && children.count === 0 && !this.#isCertain ? this.#aloneSinceMs : undefined
  }

  /** When the grace period ends. */
  certainAtMs(): number {
    return this.#aloneSinceMs + this.needs.timers.graceMs()
  }

  #endProbe(): void {
    for (const link of this.#probes ?? []) this.needs.links.close(link)
    this.#probes = undefined
  }
}
