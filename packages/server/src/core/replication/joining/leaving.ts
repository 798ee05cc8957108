/**
 * Graceful shutdown (SIGTERM, Ctrl-C): redirects clients, replicates the outbound queue, and tells the children to find
 * another parent before the sockets close. Polls go unanswered from the start.
 */
import type { Effects } from '../../base/outbox.js'
import type { Shared } from '../../base/shared.js'
import type { Commit } from '../commit/commit.js'
import type { StopEffect } from '../election/stop-code.js'
import type { LinkTable } from '../links/link-table.js'
import type { Log } from '../log/log.js'
import type { OutboundQueue } from '../log/outbound-queue.js'
import type { Downlink } from '../pipeline/downlink.js'
import type { Sequencer } from '../pipeline/sequencer.js'
import type { Uplink } from '../pipeline/uplink.js'
import type { Children } from '../tree/children.js'
import type { Deadpool } from '../tree/deadpool.js'
import type { RoleKeeper } from '../tree/role.js'
import type { JoiningHost } from './host.js'

export interface LeaveReason {
  readonly exitCode: number
  readonly info: string
}

export interface LeavingNeeds extends Pick<Shared, 'options' | 'time'> {
  readonly outbox: Effects<StopEffect>
  readonly host: Pick<JoiningHost, 'shutdown'>
  readonly links: Pick<LinkTable, 'all' | 'close' | 'get' | 'send'>
  readonly children: Pick<Children, 'count'>
  readonly deadpool: Pick<Deadpool, 'path'>
  readonly commit: Pick<Commit, 'index'>
  readonly log: Pick<Log, 'last'>
  readonly queue: Pick<OutboundQueue, 'hasPublished' | 'size'>
  readonly role: Pick<RoleKeeper, 'isLeaving' | 'isOrphan' | 'isRoot' | 'leave'>
  readonly sequencer: Pick<Sequencer, 'isIdle'>
  readonly uplink: Pick<Uplink, 'isAllHeld'>
  readonly downlink: Pick<Downlink, 'committedAtAll'>
}

export class Leaving {
  #deadlineMs: number | undefined
  #reason!: LeaveReason

  constructor(private readonly needs: LeavingNeeds) {}

  /** Triggered by a request, or by a fatal error that still allows a graceful shutdown. */
  begin(reason: LeaveReason = { exitCode: 0, info: 'left the cluster gracefully' }): void {
    const { time, options, role, outbox, host } = this.needs
    if (role.isLeaving) return
    role.leave()
    this.#reason = reason
    this.#deadlineMs = time.nowMs + options.timing.leaveWaitMs
    outbox.report({ event: 'leaving' })
    host.shutdown.begin()
  }

  /** Tells the neighbours and stops, without waiting for entries to be replicated. */
  stopNow(reason: LeaveReason): void {
    this.begin(reason)
    this.#reason = reason
    this.#stop()
  }

  /** End of a turn: stops as soon as all entries are safe. */
  advance(): void {
    const { host, time } = this.needs
    if (this.#deadlineMs === undefined || !host.shutdown.advance()) return
    if (this.#isSafe() || time.nowMs >= this.#deadlineMs + host.shutdown.closingMs) this.#stop()
  }

  nextDeadlineMs(): number | undefined {
    const { shutdown } = this.needs.host
    if (this.#deadlineMs === undefined) return undefined
    // While clients are still being disconnected, use the deadline for that. The server cannot stop earlier, even if a
    // stall has made it miss `#deadlineMs`.
    return shutdown.nextDeadlineMs() ?? this.#deadlineMs + shutdown.closingMs
  }

  /**
   * Whether this server can stop without losing entries. A child can once its parent has a copy of its queue, and a
   * root once its entries are committed and its children have been told so.
   */
  #isSafe(): boolean {
    const { role, sequencer, log, commit, children, uplink, downlink, queue, host } = this.needs
    if (host.shutdown.isPublishing) return false
    // Without a parent, queued entries cannot be handed to another server, so stopping is safe only if there are none.
    if (role.isOrphan) return queue.size === 0
    if (!role.isRoot) return uplink.isAllHeld
    return (
      !queue.hasPublished &&
      sequencer.isIdle &&
      (children.count === 0 || (commit.index >= log.last && downlink.committedAtAll(log.last)))
    )
  }

  #stop(): void {
    const { links, outbox, deadpool, role } = this.needs
    const to = role.isRoot ? undefined : deadpool.path[0]?.address
    const failure = this.#reason.exitCode === 0 ? {} : { hasFailed: true }
    for (const { link } of [...links.all()]) {
      const { purpose } = links.get(link)!
      if (purpose === 'child' || purpose === 'parent') links.send(link, { type: 'LEAVE', to, ...failure })
      links.close(link)
    }
    this.#deadlineMs = Infinity
    outbox.push({ type: 'stop', ...this.#reason })
  }
}
