/**
 * Detects a disk that hangs. Such a server still sends heartbeats, so no neighbour would notice. It takes no clients or
 * children until the disk has recovered, and hands over its own while the disk is slow. It does not exit, because a
 * fault of shared storage would then stop every server.
 */
import type { Shared } from '../../base/shared.js'
import type { RoleKeeper } from '../tree/role.js'
import type { Persistence } from './persistence.js'

/**
 * The disk timeout is measured as this many consecutive timers, so that a pause of this process uses up at most one of
 * them.
 */
const steps = 4

export interface DiskWatchNeeds extends Pick<Shared, 'options' | 'outbox' | 'time'> {
  readonly persistence: Pick<Persistence, 'waitingSinceMs'>
  readonly role: Pick<RoleKeeper, 'isDiskStalled'>
  readonly membership: { changed(): void }
}

export class DiskWatch {
  /**
   * When the current wait for the disk began, how many parts of its timeout have elapsed, and when the last of them
   * did.
   */
  #wait = { sinceMs: -Infinity, steps: 0, stepMs: 0 }
  /** A stall ends after a whole timeout without a slow write, so that a disk near the limit does not flap. */
  #recoversAtMs = 0

  constructor(private readonly needs: DiskWatchNeeds) {}

  /** The disk is slow now: it has completed no write for half of the timeout. */
  get isSlow(): boolean {
    return this.#wait.sinceMs === this.needs.persistence.waitingSinceMs && this.#wait.steps >= steps / 2
  }

  /**
   * Whether the disk is a reason to hand over clients, children and the root role. One that has stalled and works again
   * is not: after a pause of shared storage, the other disks are no better.
   */
  get callsForHandover(): boolean {
    return this.needs.role.isDiskStalled && this.isSlow
  }

  tick(): void {
    const { time, persistence, role } = this.needs
    if (time.nowMs >= this.#stepEndsMs) {
      const sinceMs = persistence.waitingSinceMs!
      const passed = sinceMs === this.#wait.sinceMs ? this.#wait.steps + 1 : 1
      this.#wait = { sinceMs, steps: passed, stepMs: time.nowMs }
      if (passed >= steps / 2) this.#recoversAtMs = time.nowMs + this.#timeoutMs
      if (passed >= steps && !role.isDiskStalled) this.#set(true)
    }
    if (role.isDiskStalled && time.nowMs >= this.#recoversAtMs) this.#set(false)
  }

  nextDeadlineMs(): number | undefined {
    const nextMs = Math.min(this.#stepEndsMs, this.needs.role.isDiskStalled ? this.#recoversAtMs : Infinity)
    return nextMs === Infinity ? undefined : nextMs
  }

  get #timeoutMs(): number {
    return this.needs.options.timing.diskTimeoutMs ?? Infinity
  }

  get #stepEndsMs(): number {
    const { waitingSinceMs = Infinity } = this.needs.persistence
    return Math.max(waitingSinceMs, this.#wait.stepMs) + Math.ceil(this.#timeoutMs / steps)
  }

  #set(isStalled: boolean): void {
    const { role, outbox, membership } = this.needs
    role.isDiskStalled = isStalled
    outbox.report(isStalled ? { event: 'disk-stalled', forMs: this.#timeoutMs } : { event: 'disk-recovered' })
    membership.changed()
  }
}
