/**
 * Failure detection and latency measurement by heartbeats.
 *
 * Only inbound silence counts, and any byte resets it: a megabyte of log takes seconds on a slow link. A server whose
 * own timers fire late (it was suspended, or in garbage collection) may have unread data in its sockets, so it restarts
 * every peer's timeout before suspecting any.
 *
 * Heartbeats go to all neighbours at once and run down the tree as a wave: a server sends its own on receiving its
 * parent's. In an idle cluster each server therefore wakes with its parent and needs no timer wakeup.
 */
import {
  firstByteTimeoutMs,
  unprovedLinkLimitMs,
  type LinkId,
  type LogIndex,
  type ServerMessageOf,
} from '@jwp/protocol'
import { earliest } from '../../base/earliest.js'
import type { Shared } from '../../base/shared.js'
import { latencyCapMs } from './latency-samples.js'
import type { LinkTable, PeerLink } from './link-table.js'
import type { Timers } from './timers.js'

/**
 * A send buffer that stays full for this long means a live peer that does not read: any realistic link would have
 * drained a few megabytes. Once disconnected it blocks no other server, and may reconnect.
 */
const writeTimeoutMs = 30_000
/** A busy link still gets a heartbeat every this many intervals, to measure its latency. */
const measureEvery = 4
/**
 * The heartbeat period of a server without a parent, as a share of the normal interval. Its heartbeats trigger those of
 * its descendants, and are sent slightly early to arrive before the descendants' own timers fire.
 */
const leadersInterval = 0.95
/**
 * A child normally sends its heartbeats when its parent's arrives. If none arrives for this many heartbeat intervals,
 * it falls back to its own timer, and then sends once per interval.
 */
const followerTimeoutIntervals = 2
/** In heartbeat intervals. Heartbeats due within this window are batched with those already due. */
const batchWindow = 0.5
/** A smaller relative change in latency barely affects any timeout. */
const significantChange = 0.25
/** The largest ratio between two round trips on a link that jitter can explain. Used to cap inflated measurements. */
const plausibleFactor = 4

export interface LivenessNeeds extends Pick<Shared, 'options' | 'outbox' | 'time' | 'turnChanges'> {
  readonly links: Pick<LinkTable, 'all' | 'get' | 'send'>
  readonly timers: Pick<Timers, 'attachTimeoutMs'>
  /** Heartbeats carry the subtree's applied index up, and the whole tree's down. */
  readonly stable: { readonly index: LogIndex; appliedBelow(): LogIndex }
}

export class Liveness {
  /** When we last detected that this process had stalled. */
  #wokeMs = -Infinity
  #mayBeReplacedUntilMs = -Infinity
  /** The end of the last stall beyond the heartbeat timeout, during which others may have gone on without us. */
  longStallEndedMs = -Infinity

  constructor(private readonly needs: LivenessNeeds) {}

  /** Sends a heartbeat at once, to measure the latency that the timeouts scale with. */
  parentFound({ link }: Pick<PeerLink, 'link'>): void {
    this.#sendHeartbeatOn(link)
  }

  childJoined({ child }: { readonly child: Pick<PeerLink, 'link'> }): void {
    this.#sendHeartbeatOn(child.link)
  }

  /** Detects a stall of this process; call first on every input. `promisedMs` is the requested wakeup time. */
  wake(promisedMs: number | undefined): void {
    const { time, links, outbox, options, turnChanges } = this.needs
    if (promisedMs === undefined || time.nowMs - promisedMs < options.timing.silenceLimitMs / 4) return
    this.#wokeMs = time.nowMs
    if (time.nowMs - promisedMs >= options.timing.silenceLimitMs) this.longStallEndedMs = time.nowMs
    turnChanges.note()
    for (const peer of links.all()) peer.heardMs = time.nowMs
    outbox.report({ event: 'late-timers', lateMs: Math.round(time.nowMs - promisedMs) })
    this.stalled(0)
  }

  /**
   * Called after this process has stalled, to note whether its children may have replaced it meanwhile.
   * @param unseenMs stalled time that the monotonic clock may have missed, as on a suspended machine
   */
  stalled(unseenMs: number): void {
    const { time, links, timers, options } = this.needs
    if (unseenMs >= options.timing.silenceLimitMs) this.longStallEndedMs = time.nowMs
    for (const peer of links.all()) {
      const timeoutMs = this.#timeoutMs(peer)
      // To replace this server, a child must first time it out and then poll the other servers twice. A silence shorter
      // than the timeout plus one poll is therefore harmless.
      if (
        peer.purpose === 'child' &&
        time.nowMs + unseenMs - peer.sentMs >= timeoutMs + timers.attachTimeoutMs()
      )
        this.#mayBeReplacedUntilMs = time.nowMs + 2 * timeoutMs
    }
  }

  /** This server has just been silent for so long that its children may have elected another root. */
  get mayBeReplaced(): boolean {
    return this.needs.time.nowMs <= this.#mayBeReplacedUntilMs
  }

  heard(peer: PeerLink): void {
    peer.heardMs = this.needs.time.nowMs
  }

  /**
   * Caps the link's round-trip estimate when a reply arrives. The estimate comes from the handshake, which a partition
   * or pause may have delayed, and would inflate the heartbeat timeout. This works only before the link joins the tree,
   * while requests and replies strictly alternate.
   */
  replied(peer: PeerLink): void {
    if (isTreeLink(peer) || peer.roundTripMs === undefined) return
    peer.roundTripMs = Math.min(peer.roundTripMs, plausibleFactor * (this.needs.time.nowMs - peer.sentMs))
  }

  /**
   * Counts a partial message as a sign of life, since heartbeats queue behind it. Only on tree links: an
   * unauthenticated link must not survive on a trickle.
   */
  progressed(peer: PeerLink): void {
    if (isTreeLink(peer)) this.heard(peer)
  }

  beat(peer: PeerLink, message: ServerMessageOf<'HEARTBEAT'>): void {
    const { nowMs } = this.needs.time
    peer.peerBeat = { sentMs: message.sentMs, atMs: nowMs }
    // An echo that sat in our socket during a stall is not a valid latency sample.
    if (message.echoMs !== undefined && message.echoMs >= this.#wokeMs)
      this.#measured(peer, nowMs - message.echoMs)
    // On the parent's heartbeat, send all of our heartbeats that would fall due before its next one, which saves a
    // timer wakeup.
    if (peer.purpose === 'parent') this.#sendDueWithin(leadersInterval)
  }

  #measured(peer: PeerLink, roundTripMs: number): void {
    // Cap the first sample by the handshake's round trip. A new child's first heartbeat exchange is queued behind the
    // log that it fetches, and the median has no other samples yet to offset that.
    const limitMs = peer.latencyMs === undefined ? plausibleFactor * (peer.roundTripMs ?? Infinity) : Infinity
    peer.latencies.add(Math.min(roundTripMs, limitMs))
    peer.latencyMs = peer.latencies.medianMs()
    const { latencyMs, notedLatencyMs } = peer
    if (latencyMs === undefined) return
    if (
      notedLatencyMs !== undefined &&
      Math.abs(latencyMs - notedLatencyMs) <= Math.max(1, significantChange * notedLatencyMs)
    )
      return
    // The latency has changed significantly, so have the other components recompute the deadlines that depend on it.
    peer.notedLatencyMs = latencyMs
    this.needs.turnChanges.note()
  }

  /**
   * Sends due heartbeats and returns the links that have timed out.
   * @param readUpToMs silence counts only up to this time, since later input may be waiting in the sockets
   */
  tick(readUpToMs = this.needs.time.nowMs): { link: LinkId; why: string }[] {
    const { time, links } = this.needs
    const maxIdleMs = this.#maxIdleMs()
    const lost: { peer: PeerLink; why: string }[] = []
    let isBeatDue = false
    for (const peer of links.all()) {
      if (readUpToMs - peer.heardMs >= this.#timeoutMs(peer)) lost.push({ peer, why: 'silent for too long' })
      else if (time.nowMs - (peer.blockedSinceMs ?? Infinity) >= writeTimeoutMs)
        lost.push({ peer, why: `accepted no data for ${writeTimeoutMs / 1_000} s` })
      else if (isTreeLink(peer) && time.nowMs >= this.#beatDueMs(peer, maxIdleMs)) isBeatDue = true
    }
    if (isBeatDue)
      this.#sendDueWithin(
        batchWindow,
        lost.map(({ peer }) => peer),
      )
    return lost.map(({ peer, why }) => ({ link: peer.link, why }))
  }

  sendDue(): void {
    this.#sendDueWithin(0)
  }

  /** Batches heartbeats into one wakeup, here and at the neighbours. @param ahead in heartbeat intervals */
  #sendDueWithin(ahead: number, except: readonly PeerLink[] = []): void {
    const { time, links, options } = this.needs
    const { heartbeatEveryMs } = options.timing
    const untilMs = time.nowMs + ahead * heartbeatEveryMs
    for (const peer of links.all())
      if (isTreeLink(peer) && untilMs >= this.#beatDueMs(peer, heartbeatEveryMs) && !except.includes(peer))
        this.#sendHeartbeat(peer)
  }

  #sendHeartbeatOn(link: LinkId): void {
    const peer = this.needs.links.get(link)
    if (peer !== undefined) this.#sendHeartbeat(peer)
  }

  #sendHeartbeat(peer: PeerLink): void {
    const { time, links, stable } = this.needs
    const echoMs =
      peer.peerBeat === undefined ? undefined : peer.peerBeat.sentMs + (time.nowMs - peer.peerBeat.atMs)
    peer.peerBeat = undefined
    peer.beatMs = time.nowMs
    const applied = peer.purpose === 'parent' ? stable.appliedBelow() : stable.index
    links.send(peer.link, { type: 'HEARTBEAT', sentMs: time.nowMs, echoMs, applied })
  }

  nextDeadlineMs(): number | undefined {
    const { links } = this.needs
    const maxIdleMs = this.#maxIdleMs()
    let next: number | undefined
    for (const peer of links.all()) {
      next = earliest(next, peer.heardMs + this.#timeoutMs(peer))
      if (peer.blockedSinceMs !== undefined) next = earliest(next, peer.blockedSinceMs + writeTimeoutMs)
      if (isTreeLink(peer)) next = earliest(next, this.#beatDueMs(peer, maxIdleMs))
    }
    return next
  }

  /** How long a link may be idle before this server sends a heartbeat on its own timer. */
  #maxIdleMs(): number {
    const { time, links, options } = this.needs
    const { heartbeatEveryMs } = options.timing
    for (const { purpose, heardMs, sentMs } of links.all()) {
      if (purpose !== 'parent') continue
      const timeoutMs = followerTimeoutIntervals * heartbeatEveryMs
      return heardMs <= sentMs && time.nowMs - heardMs < timeoutMs ? timeoutMs : heartbeatEveryMs
    }
    return Math.max(1, Math.floor(leadersInterval * heartbeatEveryMs))
  }

  #beatDueMs(peer: PeerLink, maxIdleMs: number): number {
    return Math.min(
      peer.sentMs + maxIdleMs,
      peer.beatMs + measureEvery * this.needs.options.timing.heartbeatEveryMs,
    )
  }

  /** Non-tree links have their own deadlines; for them this only keeps an unauthenticated link from idling forever. */
  #timeoutMs(peer: PeerLink): number {
    const { silenceLimitMs, heartbeatEveryMs } = this.needs.options.timing
    // Allow several round trips, so that one retransmitted packet does not time out a slow link.
    if (isTreeLink(peer)) return Math.max(silenceLimitMs, Math.ceil(4 * roundTripMs(peer)) + heartbeatEveryMs)
    return peer.purpose === 'unknown' && !peer.hasProved ? unprovedLinkLimitMs : firstByteTimeoutMs
  }
}

/** The link's round-trip time: smoothed once heartbeats have measured it, and from the handshake until then. */
function roundTripMs({ latencyMs, roundTripMs: first = 0 }: PeerLink): number {
  return 2 * (latencyMs ?? Math.min(latencyCapMs, first / 2))
}

function isTreeLink(peer: PeerLink): boolean {
  return peer.purpose === 'child' || peer.purpose === 'parent'
}
