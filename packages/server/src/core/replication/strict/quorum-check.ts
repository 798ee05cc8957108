/**
 * Checks whether the other servers can commit without this one, before it is drained or stopped. It asks each for its
 * status, because the recorded in-sync set may still list a server that has just stalled or begun to drain.
 *
 * A server marks itself as draining before its final check. So if two drain at once, at least one of them notices the
 * other.
 */
import type { Address, LinkId, ServerId, ServerMessage, ServerStatus } from '@jwp/protocol'
import { earliest } from '../../base/earliest.js'
import type { Shared } from '../../base/shared.js'
import { endpointKey } from '../links/endpoint-key.js'
import type { LinkOwner } from '../links/link-owner.js'
import type { LinkTable, PeerLink } from '../links/link-table.js'
import type { Timers } from '../links/timers.js'
import type { Children } from '../tree/children.js'
import type { Deadpool } from '../tree/deadpool.js'
import type { RoleKeeper } from '../tree/role.js'
import type { ClusterMode } from './cluster-mode.js'

/** How many servers are asked beyond `--min-in-sync`. */
const maxSpares = 16
/** How many unusable servers a verdict names. */
const maxNamed = 4
/** Caps a long `--silence-limit`, because an operator's request waits for the verdict. */
const maxSilenceMs = 5_000

export interface QuorumCheckNeeds extends Pick<Shared, 'options' | 'self' | 'time' | 'turnChanges'> {
  readonly links: Pick<LinkTable, 'close' | 'dial' | 'send'>
  readonly timers: Pick<Timers, 'attachTimeoutMs'>
  readonly children: Pick<Children, 'all'>
  readonly deadpool: Pick<Deadpool, 'heirs' | 'members' | 'path'>
  readonly role: Pick<RoleKeeper, 'isDrainRequested' | 'isRoot'>
  readonly clusterMode: Pick<ClusterMode, 'minInSync'>
  readonly rootHasFreeSlot: () => boolean
}

interface Round {
  readonly asked: ReadonlyMap<LinkId, Address>
  readonly open: Set<LinkId>
  readonly answers: Map<LinkId, ServerStatus>
  readonly deadlineMs: number
  readonly done: (whyNeeded: string | undefined) => void
}

export class QuorumCheck implements LinkOwner {
  readonly #rounds = new Set<Round>()

  constructor(private readonly needs: QuorumCheckNeeds) {}

  /** @param done gets why the cluster needs this server, or undefined if it does not */
  begin(done: Round['done']): void {
    const { links, time, timers, options } = this.needs
    const asked = new Map(this.#others().map((address) => [links.dial(address, 'quorum-check'), address]))
    const silenceMs = Math.min(options.timing.silenceLimitMs, maxSilenceMs)
    const deadlineMs = time.nowMs + Math.max(silenceMs, timers.attachTimeoutMs())
    const round: Round = { asked, open: new Set(asked.keys()), answers: new Map(), deadlineMs, done }
    this.#rounds.add(round)
    this.#review(round)
  }

  opened(link: LinkId): void {
    const address = this.#roundOf(link)?.asked.get(link)
    if (address !== undefined) this.needs.links.send(link, { type: 'STATUS', secret: address.secret })
  }

  message({ link }: PeerLink, message: ServerMessage): string | undefined {
    if (message.type !== 'STATUS_RESULT') return 'expected STATUS_RESULT'
    const round = this.#roundOf(link)
    // An answer that has waited while this process was paused may be outdated.
    if (round !== undefined && this.needs.time.nowMs < round.deadlineMs)
      round.answers.set(link, message.status)
    this.needs.links.close(link)
    this.lost(link)
    return undefined
  }

  lost(link: LinkId): void {
    const round = this.#roundOf(link)
    if (round?.open.delete(link) === true) this.#review(round)
  }

  tick(): void {
    for (const round of this.#rounds) if (this.needs.time.nowMs >= round.deadlineMs) this.#review(round)
  }

  nextDeadlineMs(): number | undefined {
    let nextMs: number | undefined
    for (const { deadlineMs } of this.#rounds) nextMs = earliest(nextMs, deadlineMs)
    return nextMs
  }

  #roundOf(link: LinkId): Round | undefined {
    return [...this.#rounds].find(({ open }) => open.has(link))
  }

  /** The servers to ask, starting with the root and its in-sync children. */
  #others(): Address[] {
    const { deadpool, children, self, clusterMode } = this.needs
    const near = [...deadpool.path.slice(-1), ...deadpool.heirs, ...children.all()]
    const all = [...near.map(({ address }) => address), ...deadpool.members]
    const others = new Map(all.map((address) => [endpointKey(address), address]))
    others.delete(endpointKey(self.address))
    return [...others.values()].slice(0, clusterMode.minInSync + maxSpares)
  }

  /**
   * Ends the check as soon as enough servers have answered, so that an unresponsive server that is not needed delays
   * nothing.
   */
  #review(round: Round): void {
    const { links, time, turnChanges } = this.needs
    const whyNeeded = this.#whyNeeded(round)
    if (whyNeeded !== undefined && round.open.size > 0 && time.nowMs < round.deadlineMs) return
    this.#rounds.delete(round)
    for (const link of round.open) links.close(link)
    turnChanges.note()
    round.done(whyNeeded)
  }

  #whyNeeded({ asked, answers }: Round): string | undefined {
    const { role, self, deadpool } = this.needs
    const rootId = deadpool.path.at(-1)?.id
    const root = [...answers.values()].find((status) => status.role === 'root' && status.id === rootId)
    if (root === undefined && !role.isRoot) return 'the cluster may need this server: no root answers'
    const { minInSync } = root?.strict ?? this.needs.clusterMode
    // A server may be known under several addresses.
    const usable = new Set<ServerId>()
    const faults: string[] = []
    for (const [link, { name }] of asked) {
      const status = answers.get(link)
      if (status?.id === self.id) continue
      const fault = status === undefined ? 'does not answer' : this.#faultOf(status, root)
      if (fault === undefined) usable.add(status!.id)
      else faults.push(`${name} ${fault}`)
    }
    if (usable.size >= minInSync) return undefined
    const why = faults.slice(0, maxNamed).join(', ') || 'start another one first'
    const minimum = minInSync > 1 ? ` (--min-in-sync is ${minInSync})` : ''
    return `the cluster cannot commit without this server${minimum}: ${why}`
  }

  /** Why that server does not count. @param root undefined if this server is the root */
  #faultOf(status: ServerStatus, root: ServerStatus | undefined): string | undefined {
    const { role, self, rootHasFreeSlot } = this.needs
    if (status.leaving) return 'is shutting down'
    if (status.draining === true) return 'is draining'
    if (status.diskStalled === true) return 'has a stalled disk'
    if (status.role === 'orphan' || status.strict?.service !== 'on') return 'is not committing'
    if (status.id === root?.id) return undefined
    if (status.role === 'root' || status.ancestry.at(-1)?.id !== (root ?? self).id)
      return 'follows another root'
    // Before this server's drain has begun, the other server need not be in sync yet: it can attach to the root and
    // catch up during the drain.
    if (root === undefined || !role.isDrainRequested) return undefined
    // If the root has no free child slot, count a deeper server as ready: it can take this server's slot only after
    // this one has stopped.
    const isReady = root.children.find(({ id }) => id === status.id)?.core ?? !rootHasFreeSlot()
    return isReady ? undefined : 'is not in sync'
  }
}
