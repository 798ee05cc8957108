/**
 * A root's discovery of other trees, and merging with them.
 *
 * A merge is the ordinary healing operation: the junior root attaches to the senior one, truncates its log to the
 * common prefix, and resends the truncated entries. The shorter log is junior, unless the two are unrelated (`origins.ts`).
 */
import type { Address, LinkId, ServerId, ServerMessage, ServerMessageOf } from '@jwp/protocol'
import { sameEndpoint, versionsWithLevels } from '@jwp/protocol'
import { earliest } from '../../earliest.js'
import type { Log } from '../log/log.js'
import type { Outbox } from '../../outbox.js'
import type { Self } from '../../self.js'
import type { TurnTime } from '../../turn-time.js'
import type { Children } from './children.js'
import type { Deadpool } from './deadpool.js'
import { endpointKey } from './endpoint-key.js'
import type { ForeignServers } from './foreign-servers.js'
import type { JoinQuestion } from './join-question.js'
import type { LinkOwner } from './link-owner.js'
import type { LinkTable, PeerLink } from './link-table.js'
import type { Origin, Origins } from './origins.js'
import { twoNetworks } from './restored-words.js'
import type { RetryBudget } from './retry-budget.js'
import type { RoleKeeper } from './role.js'
import type { SupportedLevels } from './supported-levels.js'
import type { Timers } from './timers.js'
import type { ParentFound, TreeListener } from './tree-listener.js'

interface TreeSize {
  readonly length: number
  readonly size: number
  readonly sinceMs: number
  readonly id: ServerId
  readonly origin?: Origin | undefined
}

/** Probes run concurrently, so that an unresponsive server does not delay the others. */
const maxProbes = 8

interface Request {
  readonly link: LinkId
  readonly address: Address
  deadlineMs: number
  /** The request has been sent. Until then nothing depends on it, and other requests are served normally. */
  isAsked: boolean
  readonly hidesLength: boolean
}

export interface MergingNeeds {
  readonly self: Pick<Self, 'id' | 'address'>
  readonly time: TurnTime
  readonly timers: Pick<Timers, 'probeEveryMs'>
  readonly retry: Pick<RetryBudget, 'longestOpeningMs' | 'longestAnswerMs' | 'ranOut'>
  readonly role: Pick<RoleKeeper, 'isRoot' | 'isOrphan' | 'rootSinceMs'>
  readonly log: Pick<Log, 'last'>
  readonly children: Pick<Children, 'treeSize' | 'sample'>
  readonly deadpool: Pick<Deadpool, 'candidates' | 'met' | 'path' | 'refused'>
  readonly foreign: Pick<ForeignServers, 'forget' | 'isPausing' | 'note'>
  /** Clusters that can never merge with ours. */
  readonly otherNetworks: Pick<ForeignServers, 'isPausing' | 'note'>
  readonly supportedLevels: Pick<SupportedLevels, 'below' | 'whyNotWith'>
  readonly origins: Pick<Origins, 'own' | 'senior'>
  readonly question: Pick<JoinQuestion, 'to'>
  readonly links: Pick<LinkTable, 'dial' | 'get' | 'send' | 'close'>
  readonly outbox: Pick<Outbox, 'report'>
  /** The senior root has accepted us. */
  readonly onAccepted: (link: LinkId, answer: ServerMessageOf<'AUTHENTICATION_SUCCESS'>) => void
}

export class Merging implements TreeListener, LinkOwner {
  readonly #needs: MergingNeeds
  #request: Request | undefined
  readonly #probes = new Map<LinkId, { readonly address: Address; deadlineMs: number }>()
  #nextProbeMs = Infinity
  /** Last probe time by endpoint. The least recently probed goes first, so that none is starved. */
  readonly #probedMs = new Map<string, number>()

  constructor(needs: MergingNeeds) {
    this.#needs = needs
  }

  get isMerging(): boolean {
    return this.#request?.isAsked === true
  }

  becameRoot(): void {
    const { time, timers } = this.#needs
    this.#nextProbeMs = time.nowMs + timers.probeEveryMs() / 2
  }

  parentFound({ link: parent }: Pick<ParentFound, 'link'>): void {
    const { links } = this.#needs
    if (this.#request !== undefined && this.#request.link !== parent) links.close(this.#request.link)
    for (const link of this.#probes.keys()) links.close(link)
    this.#request = undefined
    this.#probes.clear()
    this.#nextProbeMs = Infinity
  }

  /** Junior: by origin, then shorter log, then smaller tree, then younger, then higher id. */
  weAreJuniorTo(other: TreeSize): boolean {
    const { log, children, role, self } = this.#needs
    const senior = this.#needs.origins.senior(other)
    if (senior !== undefined) return senior === 'they'
    if (log.last !== other.length) return log.last < other.length
    const size = children.treeSize()
    if (size !== other.size) return size < other.size
    if (role.rootSinceMs !== other.sinceMs) return role.rootSinceMs > other.sinceMs
    return self.id > other.id
  }

  /** @param hidesLength the other root is senior by origin, but of a release that accepts only a shorter log */
  askToMerge(address: Address, hidesLength = false): void {
    const { role, links, time, retry, otherNetworks } = this.#needs
    if (!role.isRoot || this.#request !== undefined || otherNetworks.isPausing(address, time.nowMs)) return
    const link = links.dial(address, 'merge')
    const deadlineMs = time.nowMs + retry.longestOpeningMs(address)
    this.#request = { link, address, deadlineMs, isAsked: false, hidesLength }
  }

  opened(link: LinkId): void {
    const { links, question, time, retry } = this.#needs
    const peer = links.get(link)
    const probe = this.#probes.get(link)
    if (peer === undefined) return
    const deadlineMs = time.nowMs + retry.longestAnswerMs(peer)
    if (this.#request?.link === link) {
      this.#request.isAsked = true
      this.#request.deadlineMs = deadlineMs
      const request = question.to(this.#request.address, { dry: false, root: true })
      links.send(link, this.#request.hidesLength ? { ...request, length: 0 } : request)
    } else if (probe !== undefined) {
      probe.deadlineMs = deadlineMs
      this.#sendProbe(link)
    }
  }

  message(peer: PeerLink, message: ServerMessage): string | undefined {
    const { deadpool, onAccepted } = this.#needs
    const { link, purpose, dialled } = peer
    const isRequest = purpose === 'merge'
    if (!isRequest && message.type === 'PROBE_RESULT') return this.#probeAnswered(link, message)
    if (isRequest && message.type === 'AUTHENTICATION_SUCCESS' && this.#request?.link === link) {
      onAccepted(link, message)
      return undefined
    }
    if (message.type === 'AUTHENTICATION_FAIL' && dialled !== undefined) {
      if (message.versions === undefined) deadpool.refused(dialled)
      else this.#cannotMergeWith(dialled, message.info)
    }
    if (!isRequest) return 'no answer to a probe'
    if (message.type === 'REFUSE' && message.why === 'restored' && dialled !== undefined)
      this.#noteRestoredCluster(dialled)
    // The senior root refused this time; probing continues.
    this.#giveUp(link)
    return undefined
  }

  #noteRestoredCluster(address: Address): void {
    const { otherNetworks, outbox, time } = this.#needs
    if (otherNetworks.note(address, twoNetworks, time.nowMs))
      outbox.report({ event: 'warning', info: `${endpointKey(address)}: ${twoNetworks}` })
  }

  lost(link: LinkId): void {
    if (this.#request?.link === link) this.#request = undefined
    this.#probes.delete(link)
  }

  /** The condition is persistent: log it once and back off. */
  #cannotMergeWith(address: Address, info: string): void {
    const { foreign, outbox, time } = this.#needs
    if (foreign.note(address, info, time.nowMs))
      outbox.report({ event: 'warning', info: `${endpointKey(address)} belongs to another cluster: ${info}` })
  }

  #giveUp(link: LinkId): void {
    this.lost(link)
    this.#needs.links.close(link)
  }

  /** Answers another root's PROBE. */
  probed(link: LinkId, message: ServerMessageOf<'PROBE'>): void {
    const { role, self, log, children, deadpool, links, supportedLevels } = this.#needs
    deadpool.met([message.address])
    const apart = role.isRoot ? supportedLevels.whyNotWith(message.address.name, message.levels) : undefined
    if (apart !== undefined) {
      links.send(link, { type: 'AUTHENTICATION_FAIL', info: apart, versions: versionsWithLevels })
      links.close(link)
    } else if (role.isRoot) {
      const own = { length: log.last, size: children.treeSize(), sinceMs: role.rootSinceMs }
      const root = { id: self.id, address: self.address }
      links.send(link, {
        type: 'PROBE_RESULT',
        root,
        own,
        levels: supportedLevels.below(),
        origin: this.#needs.origins.own(),
      })
      if (message.id !== self.id && this.weAreJuniorTo(message)) this.askToMerge(message.address)
    } else {
      const root = role.isOrphan ? undefined : deadpool.path.at(-1)
      links.send(link, { type: 'PROBE_RESULT', root, own: undefined })
    }
  }

  #probeAnswered(link: LinkId, message: ServerMessageOf<'PROBE_RESULT'>): undefined {
    if (!this.#probes.delete(link)) return
    const { links, self, role, outbox, foreign, otherNetworks, supportedLevels, time } = this.#needs
    const dialled = links.get(link)?.dialled
    links.close(link)
    const { root, own, levels, origin } = message
    const isOther = role.isRoot && root !== undefined && root.id !== self.id
    const apart = isOther && own !== undefined && supportedLevels.whyNotWith(root.address.name, levels)
    if (dialled !== undefined && typeof apart !== 'string') foreign.forget(dialled)
    if (!isOther) return
    if (otherNetworks.isPausing(root.address, time.nowMs)) {
      if (dialled !== undefined) otherNetworks.note(dialled, twoNetworks, time.nowMs)
    } else if (typeof apart === 'string') this.#cannotMergeWith(root.address, apart)
    else if (own === undefined) this.#startProbe(root.address)
    else if (this.weAreJuniorTo({ ...own, id: root.id, origin })) {
      outbox.report({ event: 'merging', withRoot: root.id })
      this.askToMerge(root.address)
    }
  }

  tick(): void {
    const { time, role, retry } = this.#needs
    if (!role.isRoot) return
    if (this.#request !== undefined && time.nowMs >= this.#request.deadlineMs) {
      retry.ranOut(this.#request.address)
      this.#giveUp(this.#request.link)
    }
    for (const [link, { address, deadlineMs }] of this.#probes) {
      if (time.nowMs < deadlineMs) continue
      retry.ranOut(address)
      this.#giveUp(link)
    }
    if (time.nowMs < this.#nextProbeMs) return
    this.#nextProbeMs = time.nowMs + this.#needs.timers.probeEveryMs()
    const contact = this.#leastRecentlyProbed()
    if (contact !== undefined && this.#request === undefined) this.#startProbe(contact)
  }

  nextDeadlineMs(): number | undefined {
    if (!this.#needs.role.isRoot) return undefined
    let nextMs = earliest(this.#request?.deadlineMs, this.#nextProbeMs)
    for (const { deadlineMs } of this.#probes.values()) nextMs = earliest(nextMs, deadlineMs)
    return nextMs
  }

  #leastRecentlyProbed(): Address | undefined {
    const { children, deadpool, foreign, otherNetworks, time } = this.#needs
    const mine = children.sample()
    let oldest: Address | undefined
    let oldestMs = Infinity
    for (const address of deadpool.candidates()) {
      // An unanswered probe must not block the other contacts.
      const isPausing = [foreign, otherNetworks].some((servers) => servers.isPausing(address, time.nowMs))
      if (isPausing || this.#isProbed(address)) continue
      const probedMs = this.#probedMs.get(endpointKey(address)) ?? 0
      if (probedMs < oldestMs && !mine.some((member) => sameEndpoint(member, address))) {
        oldest = address
        oldestMs = probedMs
      }
    }
    return oldest
  }

  #isProbed(address: Address): boolean {
    return [...this.#probes.values()].some((probe) => sameEndpoint(probe.address, address))
  }

  #startProbe(address: Address): void {
    const { links, time, retry } = this.#needs
    if (this.#isProbed(address) || this.#probes.size >= maxProbes) return
    // Bounds the map, which would otherwise accumulate former contacts.
    if (this.#probedMs.size > 256) this.#probedMs.clear()
    this.#probedMs.set(endpointKey(address), time.nowMs)
    const deadlineMs = time.nowMs + retry.longestOpeningMs(address)
    this.#probes.set(links.dial(address, 'probe'), { address, deadlineMs })
  }

  #sendProbe(link: LinkId): void {
    const { links, self, log, children, role, supportedLevels } = this.#needs
    const to = links.get(link)?.dialled
    if (to === undefined) return
    links.send(link, {
      type: 'PROBE',
      secret: to.secret,
      id: self.id,
      address: self.address,
      length: log.last,
      size: children.treeSize(),
      sinceMs: role.rootSinceMs,
      levels: supportedLevels.below(),
      origin: this.#needs.origins.own(),
    })
  }
}
