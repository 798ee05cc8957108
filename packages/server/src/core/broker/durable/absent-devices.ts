/**
 * Expires offline devices, since each costs a row on every server and holds back log retention. The root logs those
 * that have been offline longer than the retention, so all servers remove them at the same index.
 */
import { maxConnectionsPerEntry, unixMsOfTimestamp, type GoneBody, type Timestamp } from '@jwp/protocol'
import type { BacklogEnds } from '../common/loss-ledger.js'
import type { CommonParts } from '../common/parts.js'
import { durableCursors, type DeviceRows } from './rows.js'
import { levelFive } from '../common/level-five.js'

export interface AbsentDevicesNeeds extends CommonParts {
  readonly presence: DeviceRows
  readonly droppedBacklogs: Pick<BacklogEnds, 'expire'>
  readonly storedHistory: { readonly ages: { olderThan(ageMs: number): Timestamp } }
}

/** The limit of durable filters per `gone` entry, since the pending messages of each filter must be counted. */
const maxFilters = 64

interface Absence {
  /** When the device went offline, in log time. */
  readonly since: Timestamp
  /** When the device went offline, on the monotonic clock, so that a wall clock jump cannot expire all devices. */
  readonly atMs: number
  /** The device went offline before this server started, and `atMs` is the server's start time. */
  readonly isRestored?: boolean
}

export class AbsentDevices {
  /** The offline devices, longest offline first. */
  readonly #away = new Map<string, Absence>()
  /** When to stop waiting for the pending log entry that expires devices. */
  #busyUntilMs = 0

  constructor(private readonly needs: AbsentDevicesNeeds) {}

  /** Sets `atMs` for the rows from disk, which were loaded before the monotonic clock was available. */
  start(): void {
    const restored = [...this.#away].sort(([, a], [, b]) => a.since - b.since)
    this.#away.clear()
    for (const [device, { since }] of restored)
      this.#away.set(device, { since, atMs: this.needs.time.nowMs, isRestored: true })
  }

  /** Call when a device's presence row changes. `since` is undefined if it is online or removed. */
  now(device: string, since: Timestamp | undefined): void {
    if (since !== undefined && this.#away.get(device)?.since === since) return
    this.#away.delete(device)
    if (since !== undefined) this.#away.set(device, { since, atMs: this.needs.time.nowMs })
  }

  /**
   * Expires devices, at the root. No timer is needed, because expiry depends on log timestamps, which advance only with
   * new entries.
   */
  tick(): void {
    if (!this.needs.role.isRoot || this.needs.time.nowMs < this.#busyUntilMs) return
    const devices = this.#awayForTooLong()
    if (devices.length > 0) this.#forget(devices)
  }

  #awayForTooLong(): (readonly [string, Timestamp])[] {
    const { storedHistory, log, time, options, presence } = this.needs
    const { backlogMs, retentionMs } = options.limits
    // A device is kept at least as long as the general retention.
    const limitMs = Math.max(backlogMs, retentionMs)
    const loggedMs = unixMsOfTimestamp(log.lastTimestamp)
    const devices: (readonly [string, Timestamp])[] = []
    let filters = 0
    for (const [device, { since, atMs, isRestored = false }] of this.#away) {
      // For a device restored from disk, also use the history's record of message ages. It survives restarts, so
      // frequent restarts cannot keep a device for ever.
      const isOld =
        time.nowMs - atMs > limitMs || (isRestored && since <= storedHistory.ages.olderThan(limitMs))
      if (!isOld || devices.length === maxConnectionsPerEntry || filters >= maxFilters) break
      if (loggedMs - unixMsOfTimestamp(since) <= limitMs) continue
      devices.push([device, since])
      filters += presence.row(device)?.durable?.length ?? 0
    }
    return devices
  }

  #forget(devices: NonNullable<GoneBody['devices']>): void {
    const { self, time, options, ownEntries, presence, droppedBacklogs } = this.needs
    for (const [device] of devices) {
      const row = presence.row(device)
      if (row?.durable === undefined) continue
      droppedBacklogs.expire(durableCursors(row))
      // Recording an expired device in `ForgottenDevices` needs feature level 5. If the level cannot be raised, no
      // record is kept.
      this.needs.levelGate.open(levelFive)
    }
    this.#busyUntilMs = time.nowMs + options.timing.decideWithinMs
    const body: GoneBody = { server: self.publisher, connections: [], devices }
    ownEntries.publishJson('gone', body, () => {
      this.#busyUntilMs = 0
    })
  }
}
