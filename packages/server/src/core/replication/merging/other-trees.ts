/** Lets a root discover other trees, and ask to join one that ranks higher, directly or through one of its servers. */
import {
  sameEndpoint,
  serverProtocolVersions,
  type Address,
  type LinkId,
  type ServerMessage,
  type ServerMessageOf,
} from '@jwp/protocol'
import { earliest } from '../../base/earliest.js'
import type { Shared } from '../../base/shared.js'
import type { JoinRequestBuilder } from '../election/join-request-builder.js'
import { denialCode } from '../election/stop-code.js'
import type { Attachment } from '../joining/attachment.js'
import { modeMismatch, type StrictJoining } from '../joining/strict-joining.js'
import type { SupportedLevels } from '../levels/supported-levels.js'
import { endpointKey } from '../links/endpoint-key.js'
import { restoredRefusal, type ForeignServers } from '../links/foreign-servers.js'
import type { LinkOwner } from '../links/link-owner.js'
import type { LinkTable, PeerLink } from '../links/link-table.js'
import type { RetryBudget } from '../links/retry-budget.js'
import type { Timers } from '../links/timers.js'
import type { Child } from '../tree/child.js'
import type { Children } from '../tree/children.js'
import type { Deadpool } from '../tree/deadpool.js'
import type { RoleKeeper } from '../tree/role.js'
import type { ParentFound, TreeListener } from '../tree/tree-listener.js'
import type { Origins } from './origins.js'
import type { Seniority } from './seniority.js'

/** Probes run concurrently, so that an unresponsive server does not delay the others. */
const maxProbes = 8

interface Request {
  readonly link: LinkId
  readonly address: Address
  deadlineMs: number
  /** Whether the merge request has been sent. While its link is still connecting, this root keeps accepting joins. */
  isAsked: boolean
}

interface Probe {
  readonly address: Address
  deadlineMs: number
  /** If this address is probed because another server reported it as its root: that server. */
  namedBy: Address | undefined
}

export interface OtherTreesNeeds extends Pick<Shared, 'outbox' | 'self' | 'time'> {
  readonly links: Pick<LinkTable, 'close' | 'dial' | 'get' | 'send'>
  readonly timers: Pick<Timers, 'attachTimeoutMs' | 'probeEveryMs' | 'retryMs'>
  readonly retry: Pick<RetryBudget, 'longestAnswerMs' | 'longestOpeningMs' | 'timedOut'>
  readonly children: Pick<Children, 'sample' | 'treeSize'>
  readonly deadpool: Pick<Deadpool, 'candidates' | 'met' | 'path' | 'refused'>
  readonly supportedLevels: Pick<SupportedLevels, 'below' | 'whyNotWith'>
  readonly requestBuilder: Pick<JoinRequestBuilder, 'to'>
  readonly attachment: Pick<Attachment, 'accepted'>
  readonly origins: Pick<Origins, 'own'>
  readonly seniority: Pick<Seniority, 'mergeLength' | 'wasYieldedTo' | 'weAreJuniorTo'>
  readonly role: Pick<RoleKeeper, 'isOrphan' | 'isRoot' | 'rootSinceMs'>
  /**
   * Set in strict mode, where a root never merges. It still probes other servers, to learn which are alive and to make
   * itself known to them.
   */
  readonly strict?: Pick<StrictJoining, 'deniedForMode' | 'join' | 'met' | 'sawTerm'> | undefined
  readonly foreign: Pick<ForeignServers, 'forget' | 'isPausing' | 'note'>
  /** Clusters that can never merge with ours. */
  readonly otherClusters: Pick<ForeignServers, 'isPausing' | 'note'>
}

export class OtherTrees implements TreeListener, LinkOwner {
  #request: Request | undefined
  readonly #probes = new Map<LinkId, Probe>()
  #nextProbeMs = Infinity
  /** Last probe time by endpoint. The least recently probed goes first, so that none is starved. */
  readonly #probedMs = new Map<string, number>()
  /** The endpoints that have refused their last probe. */
  readonly #refusing = new Set<string>()
  /** Until this time, a child that leaves is probably joining a tree that outranks ours. */
  #defectsUntilMs = -Infinity
  /** The child that left to join a tree that outranks ours, and when it should have attached there. */
  #defector: { readonly address: Address; readonly askAtMs: number } | undefined

  constructor(private readonly needs: OtherTreesNeeds) {}

  get isMerging(): boolean {
    return this.#request?.isAsked === true
  }

  /** For a root: the known servers outside its tree that may be running. */
  silent(): Address[] {
    return this.needs.deadpool.candidates().filter((address) => !this.#refusing.has(endpointKey(address)))
  }

  becameRoot(): void {
    const { time, timers } = this.needs
    this.#refusing.clear()
    this.#nextProbeMs = time.nowMs + timers.probeEveryMs() / 2
  }

  parentFound({ link }: Pick<ParentFound, 'link'>): void {
    this.#end(link)
  }

  /** Also called when a root steps down. */
  parentLost(): void {
    this.#end(undefined)
  }

  #end(parent: LinkId | undefined): void {
    const { links } = this.needs
    if (this.#request !== undefined && this.#request.link !== parent) links.close(this.#request.link)
    for (const link of this.#probes.keys()) links.close(link)
    this.#request = undefined
    this.#defector = undefined
    this.#probes.clear()
    this.#nextProbeMs = Infinity
  }

  /** Asks to merge this tree into the one at `address`. */
  askToMerge(address: Address): void {
    const { role, links, time, retry, otherClusters } = this.needs
    if (this.needs.strict !== undefined) return
    if (!role.isRoot || this.#request !== undefined || otherClusters.isPausing(address, time.nowMs)) return
    const link = links.dial(address, 'merge')
    const deadlineMs = time.nowMs + retry.longestOpeningMs(address)
    this.#request = { link, address, deadlineMs, isAsked: false }
  }

  /**
   * Notes that a descendant is about to leave for a tree that outranks ours. That happens when the other tree's root
   * cannot reach this root, and has contacted the descendant instead.
   */
  expectDefection(): void {
    const { time, timers } = this.needs
    this.#defectsUntilMs = time.nowMs + timers.attachTimeoutMs()
  }

  /**
   * If the child has probably left for a tree that outranks ours, schedules a merge through that child. Waiting for the
   * next probe would take too long, because a root that has lost its only in-sync child stops committing.
   */
  childLost({ address }: Child): void {
    const { role, time, timers } = this.needs
    if (role.isRoot && time.nowMs < this.#defectsUntilMs)
      this.#defector = { address, askAtMs: time.nowMs + timers.retryMs() }
  }

  opened(link: LinkId): void {
    const { links, requestBuilder, time, retry } = this.needs
    const peer = links.get(link)
    const probe = this.#probes.get(link)
    if (peer === undefined) return
    const deadlineMs = time.nowMs + retry.longestAnswerMs(peer)
    if (this.#request?.link === link) {
      this.#request.isAsked = true
      this.#request.deadlineMs = deadlineMs
      const request = requestBuilder.to(this.#request.address, { dry: false, root: true })
      links.send(link, request)
    } else if (probe !== undefined) {
      probe.deadlineMs = deadlineMs
      this.#sendProbe(link)
    }
  }

  message(peer: PeerLink, message: ServerMessage): string | undefined {
    const { deadpool, attachment } = this.needs
    const { link, purpose, dialled } = peer
    const isRequest = purpose === 'merge'
    if (!isRequest && message.type === 'PROBE_RESULT') return this.#probeAnswered(link, message)
    if (isRequest && message.type === 'AUTHENTICATION_SUCCESS' && this.#request?.link === link) {
      attachment.accepted(link, message)
      return undefined
    }
    if (message.type === 'AUTHENTICATION_FAIL' && dialled !== undefined) {
      if (message.versions === undefined) deadpool.refused(dialled)
      else if (denialCode(message.info) !== 'mode' || this.needs.strict?.deniedForMode() !== true)
        this.#cannotMergeWith(dialled, message.info)
    }
    if (!isRequest) {
      // The probed root has responded, so it is reachable. Cancel the fallback of merging through the server that gave
      // us its address.
      const probe = this.#probes.get(link)
      if (probe !== undefined) probe.namedBy = undefined
      return 'no answer to a probe'
    }
    if (message.type === 'REFUSE' && message.why === 'restored' && dialled !== undefined)
      this.#noteRestoredCluster(dialled)
    if (message.type === 'REFUSE' && message.why === 'senior') this.needs.seniority.wasYieldedTo()
    // The other root refused the merge this time; probing continues.
    this.#giveUp(link)
    return undefined
  }

  #noteRestoredCluster(address: Address): void {
    const { otherClusters, outbox, time } = this.needs
    if (otherClusters.note(address, restoredRefusal, time.nowMs))
      outbox.report({ event: 'warning', info: `${endpointKey(address)}: ${restoredRefusal}` })
  }

  childJoined(): void {
    this.#refusing.clear()
  }

  lost(link: LinkId, how?: 'gone' | 'unreachable'): void {
    if (this.#request?.link === link) this.#request = undefined
    const { address: probed, namedBy } = this.#probes.get(link) ?? {}
    if (probed !== undefined && how === 'gone') this.#refusing.add(endpointKey(probed))
    else if (probed !== undefined) this.#refusing.delete(endpointKey(probed))
    this.#probes.delete(link)
    if (namedBy !== undefined) this.askToMerge(namedBy)
  }

  /** The condition is persistent: log it once and back off. */
  #cannotMergeWith(address: Address, info: string): void {
    const { foreign, outbox, time } = this.needs
    if (foreign.note(address, info, time.nowMs))
      outbox.report({ event: 'warning', info: `${endpointKey(address)} belongs to another cluster: ${info}` })
  }

  #giveUp(link: LinkId): void {
    this.lost(link)
    this.needs.links.close(link)
  }

  /** Answers another root's PROBE. */
  probed(link: LinkId, message: ServerMessageOf<'PROBE'>): void {
    const { role, self, seniority, children, deadpool, links, supportedLevels } = this.needs
    const apart = this.needs.strict?.met(message.address, { ...message, hasLog: true })
    const { strict } = this.needs
    const mismatch =
      apart ?? modeMismatch(self.address.name, strict?.join, message.address.name, message.strict)
    if (mismatch === undefined) {
      deadpool.met([message.address])
      strict?.sawTerm(message.strict!.term)
    } else this.#cannotMergeWith(message.address, mismatch)
    const incompatibility =
      mismatch ?? (role.isRoot ? supportedLevels.whyNotWith(message.address.name, message.levels) : undefined)
    if (incompatibility !== undefined) {
      links.send(link, {
        type: 'AUTHENTICATION_FAIL',
        info: incompatibility,
        versions: serverProtocolVersions,
      })
      links.close(link)
    } else if (role.isRoot) {
      const own = { length: seniority.mergeLength, size: children.treeSize(), sinceMs: role.rootSinceMs }
      const root = { id: self.id, address: self.address }
      links.send(link, {
        type: 'PROBE_RESULT',
        root,
        own,
        levels: supportedLevels.below(),
        origin: this.needs.origins.own(),
      })
      if (message.id !== self.id && seniority.weAreJuniorTo(message)) this.askToMerge(message.address)
    } else {
      const root = role.isOrphan ? undefined : deadpool.path.at(-1)
      links.send(link, { type: 'PROBE_RESULT', root, own: undefined })
    }
  }

  #probeAnswered(link: LinkId, message: ServerMessageOf<'PROBE_RESULT'>): undefined {
    if (!this.#probes.delete(link)) return
    const { links, self, role, outbox, foreign, otherClusters, supportedLevels, time } = this.needs
    const dialled = links.get(link)?.dialled
    links.close(link)
    const { root, own, levels, origin } = message
    const isOther = role.isRoot && root !== undefined && root.id !== self.id
    const incompatibility =
      isOther && levels !== undefined && supportedLevels.whyNotWith(root.address.name, levels)
    if (dialled !== undefined && typeof incompatibility !== 'string') foreign.forget(dialled)
    if (!isOther) return
    const { strict } = this.needs
    if (strict !== undefined) {
      // A root without a record makes itself known to the other, whose probe then makes it join.
      if (strict.join.cluster === undefined && own === undefined) this.#startProbe(root.address)
      return
    }
    if (otherClusters.isPausing(root.address, time.nowMs)) {
      if (dialled !== undefined) otherClusters.note(dialled, restoredRefusal, time.nowMs)
    } else if (typeof incompatibility === 'string') this.#cannotMergeWith(root.address, incompatibility)
    else if (own === undefined) this.#startProbe(root.address, dialled)
    else if (this.needs.seniority.weAreJuniorTo({ ...own, id: root.id, origin })) {
      outbox.report({ event: 'merging', withRoot: root.id })
      this.askToMerge(root.address)
    }
  }

  tick(): void {
    const { time, role, retry } = this.needs
    if (!role.isRoot) return
    if (this.#request !== undefined && time.nowMs >= this.#request.deadlineMs) {
      retry.timedOut(this.#request.address)
      this.#giveUp(this.#request.link)
    }
    for (const [link, { address, deadlineMs }] of this.#probes) {
      if (time.nowMs < deadlineMs) continue
      retry.timedOut(address)
      this.#giveUp(link)
    }
    if (this.#defector !== undefined && time.nowMs >= this.#defector.askAtMs) {
      this.askToMerge(this.#defector.address)
      this.#defector = undefined
    }
    if (time.nowMs < this.#nextProbeMs) return
    this.#nextProbeMs = time.nowMs + this.needs.timers.probeEveryMs()
    const contact = this.#leastRecentlyProbed()
    if (contact !== undefined && this.#request === undefined) this.#startProbe(contact)
  }

  nextDeadlineMs(): number | undefined {
    if (!this.needs.role.isRoot) return undefined
    let nextMs = earliest(earliest(this.#request?.deadlineMs, this.#defector?.askAtMs), this.#nextProbeMs)
    for (const { deadlineMs } of this.#probes.values()) nextMs = earliest(nextMs, deadlineMs)
    return nextMs
  }

  #leastRecentlyProbed(): Address | undefined {
    const { children, deadpool, foreign, otherClusters, time } = this.needs
    const mine = children.sample()
    let oldest: Address | undefined
    let oldestMs = Infinity
    for (const address of deadpool.candidates()) {
      // Skip servers that we are backing off from or already probing, so that an unresponsive one does not block the
      // others.
      const isPausing = [foreign, otherClusters].some((servers) => servers.isPausing(address, time.nowMs))
      if (isPausing || this.#probeOf(address) !== undefined) continue
      const probedMs = this.#probedMs.get(endpointKey(address)) ?? 0
      if (probedMs < oldestMs && !mine.some((member) => sameEndpoint(member, address))) {
        oldest = address
        oldestMs = probedMs
      }
    }
    return oldest
  }

  #probeOf(address: Address): Probe | undefined {
    return [...this.#probes.values()].find((probe) => sameEndpoint(probe.address, address))
  }

  #startProbe(address: Address, namedBy?: Address): void {
    const { links, time, retry } = this.needs
    const open = this.#probeOf(address)
    if (open !== undefined) open.namedBy ??= namedBy
    if (open !== undefined || this.#probes.size >= maxProbes) return
    // Bounds the map, which would otherwise accumulate former contacts.
    if (this.#probedMs.size > 256) for (const each of [this.#probedMs, this.#refusing]) each.clear()
    this.#probedMs.set(endpointKey(address), time.nowMs)
    const deadlineMs = time.nowMs + retry.longestOpeningMs(address)
    this.#probes.set(links.dial(address, 'probe'), { address, deadlineMs, namedBy })
  }

  #sendProbe(link: LinkId): void {
    const { links, self, seniority, children, role, supportedLevels } = this.needs
    const to = links.get(link)?.dialled
    if (to === undefined) return
    links.send(link, {
      type: 'PROBE',
      secret: to.secret,
      id: self.id,
      address: self.address,
      length: seniority.mergeLength,
      size: children.treeSize(),
      sinceMs: role.rootSinceMs,
      levels: supportedLevels.below(),
      origin: this.needs.origins.own(),
      ...(this.needs.strict && { strict: this.needs.strict.join }),
    })
  }
}
