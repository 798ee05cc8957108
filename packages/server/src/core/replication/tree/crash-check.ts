/**
 * Finds out whether a server's process has ended. Being lost does not prove that, since the server may only be looking
 * for a new parent. So its address is dialled, once for all who ask, and a refusal is the proof.
 */
import { serverNameOf, type LinkId, type ServerId } from '@jwp/protocol'
import type { TurnTime } from '../../base/turn-time.js'
import type { Deadpool } from './deadpool.js'
import type { HowLost, LinkOwner } from '../links/link-owner.js'
import type { LinkTable } from '../links/link-table.js'
import type { LostServers } from './lost-servers.js'

/** A lost server that has not refused a probe is dialled again after this time. */
const retryMs = 1_000

export interface CrashCheckNeeds {
  readonly time: TurnTime
  readonly deadpool: Pick<Deadpool, 'contacts'>
  readonly links: Pick<LinkTable, 'close' | 'dial'>
  readonly lostServers: Pick<LostServers, 'isLost'>
}

interface Probe {
  readonly link: LinkId
  readonly atMs: number
  isRefused: boolean
}

export class CrashCheck implements LinkOwner {
  readonly #probes = new Map<ServerId, Probe>()

  constructor(private readonly needs: CrashCheckNeeds) {}

  /** False while it is not known. The answer to a probe begins a turn, in which the caller should ask again. */
  hasCrashed(server: ServerId): boolean {
    const { deadpool, links, time } = this.needs
    if (!this.#isLost(server)) return false
    const probe = this.#probes.get(server)
    if (probe !== undefined && (probe.isRefused || time.nowMs < probe.atMs + retryMs)) return probe.isRefused
    for (const [other, { link }] of this.#probes) {
      if (other !== server && this.#isLost(other)) continue
      links.close(link)
      this.#probes.delete(other)
    }
    const address = deadpool.contacts.find(({ name }) => name === serverNameOf(server))
    if (address !== undefined)
      this.#probes.set(server, {
        link: links.dial(address, 'crash-probe'),
        atMs: time.nowMs,
        isRefused: false,
      })
    return false
  }

  opened(link: LinkId): void {
    this.needs.links.close(link)
  }

  message(): string {
    return 'nothing was asked'
  }

  lost(link: LinkId, how: HowLost): void {
    for (const probe of this.#probes.values()) if (probe.link === link) probe.isRefused = how === 'gone'
  }

  #isLost(server: ServerId): boolean {
    return this.needs.lostServers.isLost(serverNameOf(server))
  }
}
