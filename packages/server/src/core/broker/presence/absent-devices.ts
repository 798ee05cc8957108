/**
 * Devices that stay away. Each is a row in the tables of every server, and holds its part of the log back from being
 * dropped. So the root says in the log which of them have been away for longer than anything is kept for them, and every
 * server forgets these at the same place.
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
  /** By the log's own time… */
  readonly since: Timestamp
  /** …and by the time of this server: a calendar that jumps must not make all devices look forgotten. */
  readonly atMs: number
}

export class AbsentDevices {
  readonly #needs: AbsentDevicesNeeds
  /** The one that this server has known to be away for longest comes first. */
  readonly #away = new Map<string, Absence>()
  /** Our last entry is on its way until then, at the longest. */
  #busyUntilMs = 0

  constructor(needs: AbsentDevicesNeeds) {
    this.#needs = needs
  }

  /** The table of presence has changed: this device has been away since then; undefined: it is not, or is forgotten. */
  now(device: string, since: Timestamp | undefined): void {
    if (since !== undefined && this.#away.get(device)?.since === since) return
    this.#away.delete(device)
    if (since !== undefined) this.#away.set(device, { since, atMs: this.#needs.time.nowMs })
  }

  /** The log's time moves only with news, so no deadline is needed. */
  tick(): void {
    const { role, time } = this.#needs
    if (!role.isRoot || time.nowMs < this.#busyUntilMs) return
    const devices = this.#awayForTooLong()
    if (devices.length > 0) this.#forget(devices)
  }

  #awayForTooLong(): (readonly [string, Timestamp])[] {
    const { log, time, options } = this.#needs
    const { backlogMs, retentionMs } = options.limits
    // What is kept for all clients is kept for a device as well.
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
