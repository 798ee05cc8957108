/**
 * Expires offline devices, since each costs a row on every server and holds back log retention. The root logs those
 * that have been offline longer than the retention, so all servers remove them at the same index.
 */
import {
  maxConnectionsPerEntry,
  unixMsOfTimestamp,
  type GoneBody,
  type Platform,
  type Timestamp,
} from '@jwp/protocol'
import type { Log } from '../../replication/log/log.js'
import type { OwnEntries } from '../../replication/log/own-entries.js'
import type { ServerOptions } from '../../options.js'
import type { Self } from '../../self.js'
import type { RoleKeeper } from '../../replication/tree/role.js'
import type { TurnTime } from '../../turn-time.js'

export interface AbsentDevicesNeeds {
  readonly self: Pick<Self, 'publisher'>
  readonly time: TurnTime
  readonly role: Pick<RoleKeeper, 'isRoot'>
  readonly options: Pick<ServerOptions, 'limits' | 'timing'>
  readonly log: Pick<Log, 'lastTimestamp'>
  readonly ownEntries: Pick<OwnEntries, 'publish'>
  readonly platform: Pick<Platform, 'encodeUtf8'>
}

interface Absence {
  /** In log time. */
  readonly since: Timestamp
  /** On the monotonic clock, so that a wall clock jump cannot expire all devices. */
  readonly atMs: number
}

export class AbsentDevices {
  readonly #needs: AbsentDevicesNeeds
  /** Longest offline first. */
  readonly #away = new Map<string, Absence>()
  /** Timeout of the entry in flight. */
  #busyUntilMs = 0

  constructor(needs: AbsentDevicesNeeds) {
    this.#needs = needs
  }

  /** Call when a device's presence row changes. `since` is undefined if it is online or removed. */
  now(device: string, since: Timestamp | undefined): void {
    if (since !== undefined && this.#away.get(device)?.since === since) return
    this.#away.delete(device)
    if (since !== undefined) this.#away.set(device, { since, atMs: this.#needs.time.nowMs })
  }

  /** Needs no deadline: log time advances only with new entries. */
  tick(): void {
    const { role, time } = this.#needs
    if (!role.isRoot || time.nowMs < this.#busyUntilMs) return
    const devices = this.#awayForTooLong()
    if (devices.length > 0) this.#forget(devices)
  }

  #awayForTooLong(): (readonly [string, Timestamp])[] {
    const { log, time, options } = this.#needs
    const { backlogMs, retentionMs } = options.limits
    // A device is kept at least as long as the general retention.
    const limitMs = Math.max(backlogMs, retentionMs)
    const loggedMs = unixMsOfTimestamp(log.lastTimestamp)
    const devices: (readonly [string, Timestamp])[] = []
    for (const [device, { since, atMs }] of this.#away) {
      if (time.nowMs - atMs <= limitMs || devices.length === maxConnectionsPerEntry) break
      if (loggedMs - unixMsOfTimestamp(since) > limitMs) devices.push([device, since])
    }
    return devices
  }

  #forget(devices: GoneBody['devices']): void {
    const { self, time, options, ownEntries, platform } = this.#needs
    this.#busyUntilMs = time.nowMs + options.timing.decideWithinMs
    const body: GoneBody = { server: self.publisher, connections: [], devices }
    ownEntries.publish('gone', platform.encodeUtf8(JSON.stringify(body)), () => {
      this.#busyUntilMs = 0
    })
  }
}
