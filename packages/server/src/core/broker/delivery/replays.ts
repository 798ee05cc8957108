/**
 * What clients get of the past after SUBSCRIBE. Meanwhile their streams stand still, so what is new follows it. All
 * replays share what one turn may do: a thousand of them take longer, and the server goes on with its other work.
 */
import type { ClientId, LogIndex, LogRun } from '@jwp/protocol'
import { maxFilters } from '@jwp/protocol'
import type { ClientState } from '../sessions/client-state.js'
import { InvalidCommand } from '../invalid-command.js'
import type { SessionListener } from '../sessions/session-listener.js'
import type { LogProjection } from '../../replication/log/log-projection.js'
import { Replay, type ReplayNeeds, type ReplayRequest } from './replay.js'
import type { Streams } from './streams.js'

/** Of one turn, for all clients together; raise: replays are faster, and heartbeats wait longer. */
const turnBytes = 4_194_304
/** Of one client before the next has its turn. */
const clientBytes = 262_144

export interface ReplaysNeeds extends ReplayNeeds {
  readonly streams: Pick<Streams, 'hold' | 'isBlocked' | 'position' | 'release'>
}

export interface BegunReplay {
  /** These are not wanted any more. */
  without(filters: readonly string[]): void
  /** The client has been answered. */
  start(): void
}

export class Replays implements LogProjection, SessionListener {
  readonly #needs: ReplaysNeeds
  /** Of each client in the order in which they were asked for. The client that has waited longest comes first. */
  readonly #waiting = new Map<ClientId, Replay[]>()
  #hasMore = false

  constructor(needs: ReplaysNeeds) {
    this.#needs = needs
  }

  /** Some client could take more: another turn is wanted at once. */
  get hasMore(): boolean {
    return this.#hasMore
  }

  /** How many clients are served with what is past. */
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

  /** Nothing new comes to this client from now on, until it has got this. It gets nothing of it before `start`. */
  begin({ id, features }: ClientState, request: ReplayRequest): BegunReplay {
    const { streams } = this.#needs
    const format = features.has('resume') ? 'positioned' : 'plain'
    const replay = new Replay(this.#needs, id, format, request, streams.position(id) ?? 0)
    const waiting = this.#waiting.get(id) ?? []
    if (waiting.length === 0) streams.hold(id)
    this.#waiting.set(id, [...waiting, replay])
    return {
      without: (filters) => replay.without(filters),
      start: () => this.#start(id, replay),
    }
  }

  /** The client does not want these any more. */
  withdraw(client: ClientId, filters: readonly string[]): void {
    for (const replay of this.#waiting.get(client) ?? []) replay.without(filters)
  }

  clientLeft({ id }: ClientState): void {
    this.#waiting.delete(id)
  }

  /** End of a turn. */
  flush(): void {
    this.#hasMore = false
    if (this.#waiting.size === 0) return
    const turn = { bytes: turnBytes }
    for (const [client, replays] of [...this.#waiting]) {
      if (!this.#canTake(client, replays)) continue
      if (turn.bytes <= 0) {
        this.#hasMore = true
        return
      }
      const room = { bytes: Math.min(clientBytes, turn.bytes) }
      turn.bytes -= room.bytes
      this.#advance(client, replays, room)
      turn.bytes += room.bytes
      if (this.#canTake(client, replays)) this.#hasMore = true
    }
  }

  cutTo(end: LogIndex, cut: readonly LogRun[]): void {
    for (const replays of this.#waiting.values()) for (const replay of replays) replay.cutTo(end, cut)
  }

  apply(): void {
    // What is new follows in the streams.
  }

  settle(): void {
    // Each replay notices by itself that the log begins later.
  }

  restart(): void {
    // As above.
  }

  endRestart(): void {
    // As above.
  }

  /** Clients get what is past in the order of the answers. */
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
    // Whoever comes next is served first in the next turn.
    this.#waiting.delete(client)
    while (replays.length > 0) {
      if (!replays[0]!.isStarted || !replays[0]!.advance(room, streams.position(client) ?? 0)) {
        this.#waiting.set(client, replays)
        return
      }
      replays.shift()
    }
    streams.release(client)
  }
}
