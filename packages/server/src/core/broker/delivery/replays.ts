/**
 * Schedules replays after SUBSCRIBE. A client's stream is paused meanwhile, so live messages follow the history. All
 * replays share one budget per turn, so they cannot starve other work.
 */
import { maxFilters, type ClientId, type LogIndex, type LogRun } from '@jwp/protocol'
import type { ConnectionUsage } from '../quotas/connection-usage.js'
import { heapCosts } from '../quotas/heap-costs.js'
import type { ClientState } from '../sessions/client-state.js'
import { InvalidCommand } from '../invalid-command.js'
import type { SessionListener } from '../sessions/session-listener.js'
import type { LogProjection, Restart } from '../../replication/log/log-projection.js'
import { Replay, type ReplayNeeds, type ReplayRequest } from './replay.js'
import type { LiveTraffic } from '../../replication/log/live-traffic.js'
import type { TurnTime } from '../../turn-time.js'
import type { Streams } from './streams.js'

/** Budget per turn for all clients. A higher value speeds up replays and delays heartbeats. */
const turnBytes = 1_048_576
/** A client's budget in the round robin, and its pause after it. Without pauses, live messages wait for a processor. */
const paces = {
  alone: { clientBytes: 262_144, restMs: 0 },
  besideLive: { clientBytes: 40_960, restMs: 1 },
}
/** Most replays are short, and end before their first pause. */
const stepsWithoutPause = 24

export interface ReplaysNeeds extends ReplayNeeds {
  readonly time: TurnTime
  readonly connectionUsage: Pick<ConnectionUsage, 'add'>
  readonly liveTraffic: Pick<LiveTraffic, 'isRecent'>
  readonly streams: Pick<Streams, 'hold' | 'isBlocked' | 'position' | 'release'>
}

export interface BegunReplay {
  without(filters: readonly string[]): void
  /** Call once SUBSCRIBED has been sent. */
  start(): void
}

export class Replays implements LogProjection, SessionListener {
  readonly #needs: ReplaysNeeds
  /** A FIFO queue per client; the longest-waiting client comes first. */
  readonly #waiting = new Map<ClientId, Replay[]>()
  /** What each counts against its user's quota. */
  readonly #costs = new WeakMap<Replay, number>()
  #nextStepMs = Infinity

  constructor(needs: ReplaysNeeds) {
    this.#needs = needs
  }

  /** When a client can take more; undefined: none can. */
  get nextStepMs(): number | undefined {
    return this.#nextStepMs === Infinity ? undefined : this.#nextStepMs
  }

  /** Clients with a replay in progress. */
  get count(): number {
    return this.#waiting.size
  }

  has(client: ClientId): boolean {
    return this.#waiting.has(client)
  }

  /** @throws InvalidCommand when this client has asked for too many at once */
  mustTake(client: ClientId, filters: number): void {
    const waiting = this.#waiting.get(client) ?? []
    const sum = waiting.reduce((count, replay) => count + Math.max(1, replay.filters.length), filters)
    if (sum > maxFilters)
      throw new InvalidCommand(
        `at most ${maxFilters} filters may await REPLAYED: read the pending replays first`,
      )
  }

  /** Pauses live delivery until this replay is complete. The replay begins with `start`. */
  begin({ id, features }: ClientState, request: ReplayRequest): BegunReplay {
    const { streams, connectionUsage } = this.#needs
    const format = features.confirmsDelivery ? 'positioned' : 'plain'
    const replay = new Replay(this.#needs, id, format, request, streams.position(id) ?? 0)
    const waiting = this.#waiting.get(id) ?? []
    this.#costs.set(replay, heapCosts.request(request.filters))
    connectionUsage.add(id, this.#costs.get(replay)!)
    if (waiting.length === 0) streams.hold(id)
    this.#waiting.set(id, [...waiting, replay])
    return {
      without: (filters) => replay.without(filters),
      start: () => this.#start(id, replay),
    }
  }

  withdraw(client: ClientId, filters: readonly string[]): void {
    for (const replay of this.#waiting.get(client) ?? []) replay.without(filters)
  }

  clientLeft({ id }: ClientState): void {
    this.#waiting.delete(id)
  }

  flush(): void {
    const { time, liveTraffic } = this.#needs
    this.#nextStepMs = Infinity
    if (this.#waiting.size === 0) return
    const { clientBytes, restMs } = liveTraffic.isRecent ? paces.besideLive : paces.alone
    let left = turnBytes
    for (const [client, replays] of [...this.#waiting]) {
      if (!this.#canTake(client, replays)) continue
      const { pace } = replays[0]!
      if (left > 0 && time.nowMs >= pace.nextMs) {
        const room = { bytes: Math.min(clientBytes, left) }
        left -= room.bytes
        this.#advance(client, replays, room)
        left += room.bytes
        if (!this.#canTake(client, replays) || replays[0]!.isWaiting) continue
        if (++pace.steps > stepsWithoutPause) pace.nextMs = time.nowMs + restMs
      }
      this.#nextStepMs = Math.min(this.#nextStepMs, Math.max(time.nowMs, pace.nextMs))
    }
  }

  truncateTo(end: LogIndex, cut: readonly LogRun[]): void {
    for (const replays of this.#waiting.values())
      for (const replay of replays) replay.past.truncateTo(end, cut)
  }

  restart({ common }: Restart): void {
    for (const replays of this.#waiting.values()) for (const replay of replays) replay.past.restartAt(common)
  }

  /** Replays run in the order of their SUBSCRIBED replies. */
  #start(client: ClientId, replay: Replay): void {
    const waiting = this.#waiting.get(client)
    if (waiting?.includes(replay) !== true) return
    replay.isStarted = true
    const others = waiting.filter((other) => other !== replay)
    const started = others.filter(({ isStarted }) => isStarted)
    this.#waiting.set(client, [...started, replay, ...others.filter(({ isStarted }) => !isStarted)])
  }

  #canTake(client: ClientId, replays: readonly Replay[]): boolean {
    if (replays[0]?.isStarted !== true) return false
    return !this.#needs.streams.isBlocked(client) && this.#needs.clientWindows.roomOf(client) > 0
  }

  #advance(client: ClientId, replays: Replay[], room: { bytes: number }): void {
    const { streams } = this.#needs
    // Round robin across turns.
    this.#waiting.delete(client)
    while (replays.length > 0) {
      if (!replays[0]!.isStarted || !replays[0]!.advance(room, streams.position(client) ?? 0)) {
        this.#waiting.set(client, replays)
        return
      }
      this.#needs.connectionUsage.add(client, -this.#costs.get(replays.shift()!)!)
    }
    streams.release(client)
  }
}
