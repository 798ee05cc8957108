/**
 * The election of a server with an empty log and a peer list (`--peers`). A peer that does not answer may have the
 * cluster's data, so a cluster is founded only when every peer answers that it is empty too, and only by the first of
 * them. A server that is not on the list never founds one, since the peers do not ask it.
 */
import { sameEndpoint, type Address, type Position } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import { endpointKey } from '../links/endpoint-key.js'
import type { Log } from '../log/log.js'
import type { Verdict } from './available-election.js'
import { fingerprintOf, type Candidate, type PollAnswer } from './poll.js'
import { isBetterPosition } from './position.js'

/** Servers that start together find each other within this time, and log nothing. */
const quietMs = 1_000
/** How often the reason for waiting for the peers is logged again while it stays the same. */
const repeatEveryMs = 60_000

export interface PeersNeeds extends Pick<Shared, 'options' | 'outbox' | 'self' | 'time'> {
  readonly log: Pick<Log, 'last'>
}

export class Peers {
  #reported: { readonly why: string; readonly atMs: number } | undefined

  constructor(private readonly needs: PeersNeeds) {}

  /** Returns undefined if the ordinary election applies. */
  judge(candidates: readonly Candidate[], own: Position): Verdict | undefined {
    const { options, log } = this.needs
    if (options.peers === undefined || log.last > 0) return undefined
    const why = this.#whyWait(options.peers, candidates, own)
    if (why === undefined)
      return { is: 'take-over', fingerprint: `peers ${fingerprintOf(candidates)}`, allGone: false }
    this.#report(why)
    return { is: 'wait', why }
  }

  #whyWait(peers: readonly Address[], candidates: readonly Candidate[], own: Position): string | undefined {
    const holder = candidates.find(({ answer }) => answer.is === 'orphan' && answer.position.index > 0)
    if (holder !== undefined) return `${holder.key} has the cluster's data, and is looking for a root`
    const others = peers
      .filter((peer) => !sameEndpoint(peer, this.needs.self.address))
      .map(
        (peer) =>
          [endpointKey(peer), candidates.find(({ key }) => key === endpointKey(peer))?.answer] as const,
      )
      // `--peers` may list this server under another address than it advertises. Polling itself yields a `cycle`
      // refusal, so drop those.
      .filter(([, answer]) => answer?.is !== 'useless' || answer.why !== 'cycle')
    const missing = others.filter(([, answer]) => answer?.is !== 'orphan')
    if (missing.length > 0)
      return `${missing.map(([key, answer]) => `${key} (${faultOf(answer)})`).join(', ')} may have its data. If a peer is gone for good, remove it from --peers`
    if (others.length === peers.length)
      return 'this server is not among --peers, so one of them must found it'
    const first = others.find(
      ([, answer]) => answer?.is === 'orphan' && isBetterPosition(answer.position, own),
    )
    return first && `${first[0]} will start it once it reaches all of its peers`
  }

  #report(why: string): void {
    const { time, outbox } = this.needs
    this.#reported ??= { why: '', atMs: time.nowMs }
    if (time.nowMs < this.#reported.atMs + (why === this.#reported.why ? repeatEveryMs : quietMs)) return
    this.#reported = { why, atMs: time.nowMs }
    outbox.report({ event: 'warning', info: `waiting for the cluster: ${why}` })
  }
}

function faultOf(answer: PollAnswer | undefined): string {
  if (answer?.is === 'useless') return answer.why
  if (answer?.is === 'busy') return answer.info ?? 'busy'
  return answer?.is === 'gone' ? 'connection refused' : 'unreachable'
}
