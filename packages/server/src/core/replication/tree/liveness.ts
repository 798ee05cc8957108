/**
 * Notices silent peers, and measures how far away they are.
 *
 * Only silence in what is received counts, and of that every byte: a megabyte of log takes seconds on a slow line. A
 * server whose own timers came late (it was paused, or collected garbage) suspects itself first: what its peers sent
 * may still lie unread in its sockets, so it gives every peer a new limit before it gives one up.
 *
 * Heartbeats go to all neighbours at once, and those of a root run down the tree as a wave: a server that hears its
 * parent's beats in the same moment. So in an idle network each server wakes when its parent does, and not by a timer
 * of its own as well.
 */
import type { LinkId, LogIndex, ServerMessageOf } from '@jwp/protocol'
import { firstByteTimeoutMs, unprovedLinkLimitMs } from '@jwp/protocol'
import { earliest } from '../../earliest.js'
import type { ServerOptions } from '../../options.js'
import type { Outbox } from '../../outbox.js'
import type { TurnNews } from '../../turn-news.js'
import type { TurnTime } from '../../turn-time.js'
import { latencyCapMs } from './latency-samples.js'
import type { LinkTable, PeerLink } from './link-table.js'
import type { ChildJoined, ParentFound, TreeListener } from './tree-listener.js'

/**
 * A link whose send buffer has been full for so long, in milliseconds, leads to a peer that is alive and reads
 * nothing: a few megabytes would have left over any line in use. Cut off it holds up no other server, and may come
 * back.
 */
const takeInLimitMs = 30_000
/** A link that is never idle is measured all the same: every so many heartbeat intervals. */
const measureEvery = 4
/**
 * A server without a parent beats a little earlier than all others, in heartbeat intervals: what it says arrives before they
 * have to speak by themselves.
 */
const leadersInterval = 0.95
/**
 * A server that has answered its parent's last word hears the next one within an interval, and speaks then. So it looks only after so
 * many heartbeat intervals whether that word has come; from then on it speaks by itself, once in each interval.
 */
const followersPatience = 2
/** What is due so soon, in heartbeat intervals, leaves with what is due now. */
const soon = 0.5
/** A latency that has changed by less, as a share of it, changes no limit by much. */
const worthNoting = 0.25

export interface LivenessNeeds {
  readonly time: TurnTime
  readonly options: Pick<ServerOptions, 'timing'>
  readonly links: Pick<LinkTable, 'get' | 'all' | 'send'>
  readonly outbox: Pick<Outbox, 'report'>
  readonly news: Pick<TurnNews, 'note'>
  /** What this neighbour should know of how far the log is applied. */
  readonly appliedFor: (peer: PeerLink) => LogIndex
}

export class Liveness implements TreeListener {
  readonly #needs: LivenessNeeds
  /** When we last found that we had stood still. */
  #wokeMs = -Infinity

  constructor(needs: LivenessNeeds) {
    this.#needs = needs
  }

  /** A heartbeat at once: it measures the latency that the timers scale with. */
  parentFound({ link }: ParentFound): void {
    this.#greetAt(link)
  }

  childJoined({ child }: ChildJoined): void {
    this.#greetAt(child.link)
  }

  /** To be called first at every input. `promisedMs`: when we had asked to be woken. Were we asleep? */
  wake(promisedMs: number | undefined): void {
    const { time, links, outbox, options, news } = this.#needs
    if (promisedMs === undefined || time.nowMs - promisedMs < options.timing.silenceLimitMs / 4) return
    this.#wokeMs = time.nowMs
    news.note()
    for (const peer of links.all()) peer.heardMs = time.nowMs
    outbox.report({ event: 'late-timers', lateMs: Math.round(time.nowMs - promisedMs) })
  }

  heard(peer: PeerLink): void {
    peer.heardMs = this.#needs.time.nowMs
  }

  /**
   * Its heartbeats wait behind what is on its way. This holds for peers only: an unauthenticated link may not live on
   * single bytes.
   */
  progressed(peer: PeerLink): void {
    if (isTreeLink(peer)) this.heard(peer)
  }

  beat(peer: PeerLink, message: ServerMessageOf<'HEARTBEAT'>): void {
    const { nowMs } = this.#needs.time
    peer.peerBeat = { sentMs: message.sentMs, atMs: nowMs }
    // An answer that lay in our socket while we slept says nothing about the way.
    if (message.echoMs !== undefined && message.echoMs >= this.#wokeMs)
      this.#measured(peer, nowMs - message.echoMs)
    // Before its next beat nothing may be due.
    if (peer.purpose === 'parent') this.#greetDueWithin(leadersInterval)
  }

  #measured(peer: PeerLink, roundTripMs: number): void {
    peer.latencies.add(roundTripMs)
    peer.latencyMs = peer.latencies.medianMs()
    const { latencyMs, notedLatencyMs } = peer
    if (latencyMs === undefined) return
    if (
      notedLatencyMs !== undefined &&
      Math.abs(latencyMs - notedLatencyMs) <= Math.max(1, worthNoting * notedLatencyMs)
    )
      return
    // Limits that others wait for scale with it.
    peer.notedLatencyMs = latencyMs
    this.#needs.news.note()
  }

  /** Sends what is due and returns the links that are to be given up. */
  tick(): { link: LinkId; why: string }[] {
    const { time, links } = this.#needs
    const quietMs = this.#quietMs()
    const lost: { peer: PeerLink; why: string }[] = []
    let isBeatDue = false
    for (const peer of links.all()) {
      if (time.nowMs - peer.heardMs >= this.#silenceLimitMs(peer))
        lost.push({ peer, why: 'silent for too long' })
      else if (time.nowMs - (peer.blockedSinceMs ?? Infinity) >= takeInLimitMs)
        lost.push({ peer, why: `accepted no data for ${takeInLimitMs / 1_000} s` })
      else if (isTreeLink(peer) && time.nowMs >= this.#beatDueMs(peer, quietMs)) isBeatDue = true
    }
    if (isBeatDue)
      this.#greetDueWithin(
        soon,
        lost.map(({ peer }) => peer),
      )
    return lost.map(({ peer, why }) => ({ link: peer.link, why }))
  }

  /** One wake for all of them, here and at the neighbours. @param ahead in heartbeat intervals */
  #greetDueWithin(ahead: number, except: readonly PeerLink[] = []): void {
    const { time, links, options } = this.#needs
    const { heartbeatEveryMs } = options.timing
    const untilMs = time.nowMs + ahead * heartbeatEveryMs
    for (const peer of links.all())
      if (isTreeLink(peer) && untilMs >= this.#beatDueMs(peer, heartbeatEveryMs) && !except.includes(peer))
        this.#greet(peer)
  }

  #greetAt(link: LinkId): void {
    const peer = this.#needs.links.get(link)
    if (peer !== undefined) this.#greet(peer)
  }

  #greet(peer: PeerLink): void {
    const { time, links, appliedFor } = this.#needs
    const echoMs =
      peer.peerBeat === undefined ? undefined : peer.peerBeat.sentMs + (time.nowMs - peer.peerBeat.atMs)
    peer.peerBeat = undefined
    peer.beatMs = time.nowMs
    links.send(peer.link, { type: 'HEARTBEAT', sentMs: time.nowMs, echoMs, applied: appliedFor(peer) })
  }

  nextDeadlineMs(): number | undefined {
    const { links } = this.#needs
    const quietMs = this.#quietMs()
    let next: number | undefined
    for (const peer of links.all()) {
      next = earliest(next, peer.heardMs + this.#silenceLimitMs(peer))
      if (peer.blockedSinceMs !== undefined) next = earliest(next, peer.blockedSinceMs + takeInLimitMs)
      if (isTreeLink(peer)) next = earliest(next, this.#beatDueMs(peer, quietMs))
    }
    return next
  }

  /** After so long without a word to a neighbour this server speaks by itself. */
  #quietMs(): number {
    const { time, links, options } = this.#needs
    const { heartbeatEveryMs } = options.timing
    for (const { purpose, heardMs, sentMs } of links.all()) {
      if (purpose !== 'parent') continue
      const patienceMs = followersPatience * heartbeatEveryMs
      return heardMs <= sentMs && time.nowMs - heardMs < patienceMs ? patienceMs : heartbeatEveryMs
    }
    return Math.max(1, Math.floor(leadersInterval * heartbeatEveryMs))
  }

  #beatDueMs(peer: PeerLink, quietMs: number): number {
    return Math.min(
      peer.sentMs + quietMs,
      peer.beatMs + measureEvery * this.#needs.options.timing.heartbeatEveryMs,
    )
  }

  /**
   * Links that are no part of the tree have their own deadlines; this one only stops an unauthenticated link from
   * idling for ever.
   */
  #silenceLimitMs(peer: PeerLink): number {
    const { silenceLimitMs, heartbeatEveryMs } = this.#needs.options.timing
    // What is lost on a long line comes a round trip later at the earliest.
    if (isTreeLink(peer)) return Math.max(silenceLimitMs, Math.ceil(4 * roundTripMs(peer)) + heartbeatEveryMs)
    return peer.purpose === 'unknown' && !peer.hasProved ? unprovedLinkLimitMs : firstByteTimeoutMs
  }
}

/** Smoothed, as soon as heartbeats have measured it. */
function roundTripMs({ latencyMs, roundTripMs: first = 0 }: PeerLink): number {
  return 2 * (latencyMs ?? Math.min(latencyCapMs, first / 2))
}

function isTreeLink(peer: PeerLink): boolean {
  return peer.purpose === 'child' || peer.purpose === 'parent'
}
