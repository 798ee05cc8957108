/**
 * Handles join and merge requests.
 *
 * Only the root grants them, which prevents cycles. Other servers forward a CHECK towards it, hop by hop. The check is
 * refused if it reaches the requester itself, an orphan, or a root that is merging. So a check can pass a server only
 * before that server asks to join elsewhere. For concurrent joins to form a cycle, each request would have to be
 * earlier than the next, all the way around, which is impossible.
 *
 * It is not enough for orphans to refuse direct requests: 4 to 5% of single crashes then form a cycle.
 */
import {
  commonPrefix,
  epochNumber,
  restoredApart,
  sameEndpoint,
  serverProtocolVersions,
  type Address,
  type Lineage,
  type LinkId,
  type RefusalReason,
  type ServerMessageOf,
} from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { StableIndex } from '../commit/stable-index.js'
import type { OwnPosition } from '../election/position.js'
import type { ClusterLevel } from '../levels/cluster-level.js'
import type { SupportedLevels } from '../levels/supported-levels.js'
import { endpointKey } from '../links/endpoint-key.js'
import { restoredRefusal, type ForeignServers } from '../links/foreign-servers.js'
import type { LinkTable } from '../links/link-table.js'
import type { Log } from '../log/log.js'
import type { Downlink } from '../pipeline/downlink.js'
import type { Forks } from '../pipeline/forks.js'
import type { SnapshotInstall } from '../pipeline/snapshot-install.js'
import type { ClockChoice } from '../time/clock-choice.js'
import type { Child } from '../tree/child.js'
import type { Children } from '../tree/children.js'
import type { Deadpool } from '../tree/deadpool.js'
import type { RoleKeeper } from '../tree/role.js'
import type { Terms } from '../tree/terms.js'
import type { TreeListeners } from '../tree/tree-listener.js'
import type { JoiningHost } from './host.js'
import { settingMismatches } from './setting-mismatches.js'
import { modeMismatch, type StrictJoining } from './strict-joining.js'
import type { Topology } from './topology.js'

type Authenticate = ServerMessageOf<'AUTHENTICATE'>
type Check = ServerMessageOf<'CHECK'>

/** How long a forwarded check is kept; allows for high-latency links. The requester times out sooner. */
const checkLifetimeMs = 30_000
/** Bounds memory under abuse; the oldest check is evicted first. */
const maxOpenChecks = 4_096

/** A join request that was forwarded towards the root for approval, and awaits the answer. */
interface OpenCheck {
  readonly expiresMs: number
  answer(result: ServerMessageOf<'CHECK_RESULT'>): void
}

type Decision =
  | { readonly ok: true; readonly rootLineage: Lineage; readonly hasRules: boolean | undefined }
  | { readonly ok: false; readonly refusal: Omit<ServerMessageOf<'REFUSE'>, 'type'>; readonly apart?: string }

export interface JoinRequestsNeeds extends Pick<Shared, 'options' | 'outbox' | 'self' | 'time'> {
  readonly host: Pick<JoiningHost, 'settings' | 'stamps'>
  readonly links: Pick<LinkTable, 'admit' | 'close' | 'get' | 'send'>
  readonly children: Pick<Children, 'add' | 'drop' | 'isFull' | 'named' | 'sample' | 'sendOneMoreBelow'>
  readonly deadpool: Pick<Deadpool, 'contacts' | 'heardOf' | 'met' | 'path' | 'renewed'>
  readonly stable: Pick<StableIndex, 'index'>
  readonly clusterLevel: Pick<ClusterLevel, 'saw'>
  readonly supportedLevels: Pick<SupportedLevels, 'newest' | 'whole' | 'whyNotWith'>
  readonly downlink: Pick<Downlink, 'end'>
  readonly snapshotInstall: Pick<SnapshotInstall, 'isWaiting'>
  readonly forks: Forks
  readonly log: Pick<Log, 'base' | 'commonWith' | 'lineage'>
  readonly role: Pick<RoleKeeper, 'isDraining' | 'isOrphan' | 'isRoot' | 'parentLink'>
  readonly terms: Pick<Terms, 'highest' | 'saw'>
  readonly clocks: Pick<ClockChoice, 'known'>
  readonly treeListeners: Pick<TreeListeners, 'childJoined'>
  readonly strict?: Pick<StrictJoining, 'join' | 'met' | 'sawTerm' | 'standing' | 'whyNotAdmit'> | undefined
  readonly position: Pick<OwnPosition, 'now'>
  readonly topology: Pick<Topology, 'pathBelow' | 'heirs'>
  readonly otherClusters: Pick<ForeignServers, 'note'>
  readonly attachment: { moveTo(address: Address, why: string): void }
}

export class JoinRequests {
  readonly #openChecks = new Map<number, OpenCheck>()
  #nextNonce = 1

  constructor(private readonly needs: JoinRequestsNeeds) {}

  asked(link: LinkId, message: Authenticate): void {
    const stranger = { ...message, hasLog: message.lineage.length > 0 }
    // A server that is too old must hear that, whatever its mode.
    const apart =
      this.needs.strict &&
      (this.needs.supportedLevels.whyNotWith(message.name, message.levels) ??
        this.needs.strict.met(addressOf(message), stranger))
    const { self, strict, role, deadpool } = this.needs
    const mismatch = apart ?? modeMismatch(self.address.name, strict?.join, message.name, message.strict)
    if (mismatch !== undefined) return this.#deny(link, message, mismatch)
    strict?.sawTerm(message.strict!.term)
    // In strict mode, this server may become root only if it can reach enough others. Add the requester to the servers
    // to poll, since it may be new and otherwise unknown.
    if (strict?.join.cluster !== undefined && role.isOrphan) deadpool.heardOf([addressOf(message)])
    const decision = this.#decideLocally(message)
    if (decision !== undefined) return this.#respond(link, message, decision)
    this.#checkAbove(message, (result) => {
      this.#respond(link, message, decisionOf(result))
      // The requester is a root that outranks ours but cannot reach it. We join the requester, and our root then joins
      // through us.
      if (message.root && result.why === 'senior')
        this.needs.attachment.moveTo(addressOf(message), 'a tree with a longer log cannot reach its root')
    })
  }

  /** Handles a CHECK forwarded by a child. */
  checkAsked(link: LinkId, check: Check): void {
    const { terms, links } = this.needs
    const answer = (result: ServerMessageOf<'CHECK_RESULT'>): void =>
      links.send(link, { ...result, nonce: check.nonce })
    const decision = this.#decideAtHop(check)
    if (decision === undefined) this.#checkAbove(check, answer)
    else answer(this.#resultOf(decision, terms.highest))
  }

  checkAnswered(result: ServerMessageOf<'CHECK_RESULT'>): void {
    this.needs.terms.saw(result.epochNumber)
    const open = this.#openChecks.get(result.nonce)
    this.#openChecks.delete(result.nonce)
    open?.answer(result)
  }

  /** Call when the parent is lost. Refuses all join requests that were waiting for the root's approval. */
  orphaned(): void {
    const { terms, position } = this.needs
    const open = [...this.#openChecks.values()]
    this.#openChecks.clear()
    const result = this.#resultOf(
      { ok: false, refusal: { why: 'orphan', position: position.now() } },
      terms.highest,
    )
    for (const check of open) check.answer(result)
  }

  tick(): void {
    for (const [nonce, check] of this.#openChecks)
      if (check.expiresMs <= this.needs.time.nowMs) this.#openChecks.delete(nonce)
  }

  nextDeadlineMs(): number | undefined {
    if (this.#openChecks.size === 0) return undefined
    // Insertion order approximates expiry order; expiring slightly late is harmless.
    return this.#openChecks.values().next().value?.expiresMs
  }

  /** Decides locally if possible; undefined: the root must decide. */
  #decideLocally(message: Authenticate): Decision | undefined {
    const { self, role, position, children, log } = this.needs
    if (message.id === self.id) return refuse('cycle')
    // Check for a restored cluster first, since the steps below may start a merge.
    if (restoredApart(log.lineage, message.lineage) !== undefined) return refuse('restored')
    const apart = this.#rejectIncompatible(message)
    if (apart !== undefined) return apart
    if (role.isOrphan) return { ok: false, refusal: { why: 'orphan', position: position.now() } }
    const older = this.needs.forks.whyApart(message)
    if (older !== undefined) return { ok: false, refusal: { why: 'busy' }, apart: older }
    if (!message.dry && !message.root && this.#hasNoSlotFor(message)) return this.#full()
    if (this.#nameIsTaken(message, children.named(message.name)?.address)) return refuse('taken')
    return role.isRoot ? this.#decide(message, addressOf(message)) : undefined
  }

  #decideAtHop(check: Check): Decision | undefined {
    const { role, self, position } = this.needs
    if (check.id === self.id) return refuse('cycle')
    const apart = this.#rejectIncompatible(check)
    if (apart !== undefined) return apart
    if (role.isOrphan) return { ok: false, refusal: { why: 'orphan', position: position.now() } }
    if (this.#nameIsTaken(check, undefined)) return refuse('taken')
    return role.isRoot ? this.#decide(check, undefined) : undefined
  }

  /** Decides as the root. `address` is the requester's, if known. */
  #decide(requester: Authenticate | Check, address: Address | undefined): Decision {
    const { forks, host, log, strict } = this.needs
    const why = host.settings.hasUnloggedRestriction ? 'busy' : forks.whyRefuse(requester, address)
    if (why !== undefined) return refuse(why)
    const delay = strict?.whyNotAdmit()
    if (delay !== undefined) return { ok: false, refusal: { why: 'busy', ...delay } }
    return { ok: true, rootLineage: log.lineage, hasRules: forks.hasRules() }
  }

  #respond(link: LinkId, message: Authenticate, decision: Decision): void {
    const { links, role, position, deadpool, supportedLevels, snapshotInstall, forks } = this.needs
    const peer = links.get(link)
    if (peer === undefined || peer.purpose !== 'unknown') return
    // Update the requester's stored address, unless it was refused because a live server has the same name. That
    // server's address must be kept.
    if (decision.ok || decision.refusal.why !== 'taken') deadpool.renewed(addressOf(message))
    const isRestored = decision.ok
      ? // Compare with the root's log, since this server may have just joined and not have it yet.
        restoredApart(decision.rootLineage, message.lineage) !== undefined
      : decision.refusal.why === 'restored'
    if (isRestored) this.#refusePermanently(link, addressOf(message))
    else if (!decision.ok && decision.apart !== undefined) this.#deny(link, message, decision.apart)
    else if (!decision.ok) links.send(link, { type: 'REFUSE', ...decision.refusal })
    else if (hasLaterTerm(message, decision.rootLineage) || forks.yieldsTo(message, decision.rootLineage))
      links.send(link, { type: 'REFUSE', why: 'senior' })
    // A snapshot is about to replace our log, so a new child would have to start over twice.
    else if (
      snapshotInstall.isWaiting ||
      forks.isQuarantined ||
      this.#wouldRewind(message, decision.rootLineage)
    )
      links.send(link, { type: 'REFUSE', why: 'busy' })
    else if (message.dry) links.send(link, { type: 'REFUSE', why: 'rooted', levels: supportedLevels.whole() })
    // The state may have changed while the check was in flight: revalidate.
    else if (role.isOrphan) links.send(link, { type: 'REFUSE', why: 'orphan', position: position.now() })
    else if (!message.root && this.#hasNoSlotFor(message)) {
      const full = this.#full()
      if (!full.ok) links.send(link, { type: 'REFUSE', ...full.refusal })
    } else this.#accept(link, message, decision)
  }

  /**
   * In strict mode: whether our log ends before the oldest entry that the requester still holds. Accepting it would
   * replace its log with our older snapshot, and so remove committed entries from a server that may be in the in-sync
   * set.
   */
  #wouldRewind({ strict, base, lineage }: Authenticate, rootLineage: Lineage): boolean {
    return (
      strict !== undefined && this.needs.downlink.end < Math.min(base, commonPrefix(rootLineage, lineage))
    )
  }

  /** The two clusters can never merge, so we also back off from probing that one. */
  #refusePermanently(link: LinkId, address: Address): void {
    const { links, otherClusters, time, outbox } = this.needs
    links.send(link, { type: 'REFUSE', why: 'restored' })
    if (otherClusters.note(address, restoredRefusal, time.nowMs))
      outbox.report({ event: 'warning', info: `${endpointKey(address)}: ${restoredRefusal}` })
  }

  #accept(link: LinkId, message: Authenticate, { rootLineage, hasRules }: Decision & { ok: true }): void {
    const { self, options, terms, log, links, children, deadpool, topology, clocks } = this.needs
    const { treeListeners, outbox, downlink, stable, host, supportedLevels, clusterLevel } = this.needs
    const old = children.named(message.name)
    if (old !== undefined) children.drop(old, 'restarted under the same name')
    const address = addressOf(message)
    const common = Math.min(
      log.commonWith(message.lineage),
      commonPrefix(rootLineage, message.lineage),
      downlink.end,
    )
    const child: Child = {
      link,
      id: message.id,
      address,
      speaks: message.speaks,
      ...(message.strict && { member: message.strict.member }),
    }
    clusterLevel.saw(message.levels.log)
    children.add(child, message.size, message.levels)
    links.admit(links.get(link)!, {
      type: 'AUTHENTICATION_SUCCESS',
      id: self.id,
      path: topology.pathBelow(),
      succession: topology.heirs(),
      rootLineage,
      epochNumber: terms.highest,
      ...host.stamps.stampForChildren(),
      everywhere: stable.index,
      contacts: [...children.sample().slice(1), ...deadpool.contacts]
        .filter((a) => !sameEndpoint(a, address))
        .slice(0, options.limits.maxChildren + 32),
      clock: clocks.known,
      speaks: supportedLevels.newest,
      levels: supportedLevels.whole(),
      you: address,
      hasRules,
      ...this.needs.forks.acceptanceFields(common, rootLineage),
      settings: options.settings,
      ...(this.needs.strict && { strict: this.needs.strict.standing }),
    })
    deadpool.met([address])
    outbox.report({ event: 'child-joined', child: child.id, size: message.size })
    for (const warning of settingMismatches(address.name, options.settings, message.settings))
      outbox.report(warning)
    const needsSnapshot = common < Math.max(log.base, message.base)
    treeListeners.childJoined({ child, common, needsSnapshot, settings: message.settings })
  }

  #checkAbove(requester: Authenticate | Check, answer: OpenCheck['answer']): void {
    const { role, links, time } = this.needs
    const parent = role.parentLink
    if (parent === undefined) return
    const nonce = this.#nextNonce++
    const [oldest] = this.#openChecks.keys()
    if (this.#openChecks.size >= maxOpenChecks) this.#openChecks.delete(oldest!)
    this.#openChecks.set(nonce, { expiresMs: time.nowMs + checkLifetimeMs, answer })
    const { id, name, hostname, port, root, size, sinceMs, length, levels } = requester
    links.send(parent, {
      type: 'CHECK',
      nonce,
      id,
      name,
      hostname,
      port,
      root,
      size,
      sinceMs,
      length,
      levels,
      origin: requester.origin,
    })
  }

  #resultOf(decision: Decision, epochNumber: number): ServerMessageOf<'CHECK_RESULT'> {
    if (decision.ok) return { type: 'CHECK_RESULT', nonce: 0, ...decision, epochNumber }
    const { why, position } = decision.refusal
    return {
      type: 'CHECK_RESULT',
      nonce: 0,
      ok: false,
      why,
      ...(decision.apart === undefined ? {} : { info: decision.apart }),
      epochNumber,
      ...(position === undefined ? {} : { position }),
    }
  }

  /** Rejects with an error if either side's software is too old for the other's log. */
  #rejectIncompatible({ name, levels }: Authenticate | Check): Decision | undefined {
    const apart = this.needs.supportedLevels.whyNotWith(name, levels)
    return apart === undefined ? undefined : { ok: false, refusal: { why: 'busy' }, apart }
  }

  /**
   * Rejects a join with an error, which a server configured to join us prints before it exits. A root that asks to
   * merge would not log a plain error. It is therefore sent one in the form of a version mismatch, which it logs before
   * backing off.
   */
  #deny(link: LinkId, { root }: Authenticate, info: string): void {
    const { links } = this.needs
    links.send(link, {
      type: 'AUTHENTICATION_FAIL',
      info,
      ...(root ? { versions: serverProtocolVersions } : {}),
    })
    links.close(link)
  }

  /** A returning child reuses its slot, so it never finds us full. */
  #hasNoSlotFor(message: Authenticate): boolean {
    const { children } = this.needs
    if (this.#redirectsToParent) return true
    return children.isFull && message.insists !== true && children.named(message.name) === undefined
  }

  /** A draining server redirects joins to its parent; a root has none. */
  get #redirectsToParent(): boolean {
    const { role } = this.needs
    return role.isDraining && !role.isRoot
  }

  #full(): Decision {
    const { children, deadpool } = this.needs
    const redirect = this.#redirectsToParent
      ? deadpool.path[0]?.address
      : children.sendOneMoreBelow()?.address
    return { ok: false, refusal: { why: 'full', ...(redirect === undefined ? {} : { redirect }) } }
  }

  /** Whether another server in this subtree has the name. The same name and address mean a restarted server. */
  #nameIsTaken(requester: Authenticate | Check, childOfThatName: Address | undefined): boolean {
    const { self, children } = this.needs
    if (requester.name === self.address.name) return true
    const elsewhere = (other: Address | undefined): boolean =>
      other !== undefined && other.name === requester.name && other.port !== requester.port
    return elsewhere(childOfThatName) || children.sample().some(elsewhere)
  }
}

function addressOf(message: Authenticate): Address {
  return { name: message.name, host: message.hostname, port: message.port, secret: message.mysecret }
}

/** In strict mode, a server that has followed a later term must not follow this root. */
function hasLaterTerm({ strict }: Authenticate, rootLineage: Lineage): boolean {
  return strict !== undefined && strict.term > epochNumber(rootLineage.at(-1)![0])
}

function refuse(why: RefusalReason): Decision {
  return { ok: false, refusal: { why } }
}

function decisionOf(result: ServerMessageOf<'CHECK_RESULT'>): Decision {
  if (result.ok) return { ok: true, rootLineage: result.rootLineage ?? [], hasRules: result.hasRules }
  const { why = 'busy', position, info } = result
  const refusal = { why, ...(position === undefined ? {} : { position }) }
  return { ok: false, refusal, ...(info === undefined ? {} : { apart: info }) }
}
