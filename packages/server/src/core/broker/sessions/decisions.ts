/**
 * Pending logins and registrations. A client's further commands are queued until the request completes or times out.
 */
import type { TurnTime } from '../../base/turn-time.js'
import type { ClientState } from '../common/client-state.js'
import type { ReadFlow } from './read-flow.js'
import type { SessionListener } from '../common/session-listener.js'

/**
 * The most commands queued per client. It is large enough for the input that is still in flight when reading pauses.
 */
const maxQueuedCommands = 4_096

export interface Decision {
  readonly deadlineMs: number
  /** Sends the timeout error. */
  onDeadline(): void
}

export interface DecisionsNeeds {
  readonly time: TurnTime
  readonly readFlow: Pick<ReadFlow, 'pause' | 'resume'>
}

export class Decisions implements SessionListener {
  readonly #open = new Map<ClientState, Decision>()
  /** The logins that wait in the login queue. They have a longer timeout, and do not count for their address. */
  readonly #inQueue = new Map<ClientState, Decision>()
  readonly #queued = new Map<ClientState, (() => void)[]>()

  constructor(private readonly needs: DecisionsNeeds) {}

  of(client: ClientState): Decision | undefined {
    return this.#open.get(client) ?? (this.#inQueue.size === 0 ? undefined : this.#inQueue.get(client))
  }

  hasWaitingLines(client: ClientState): boolean {
    return this.#queued.has(client)
  }

  /** The number of pending logins and registrations from this address. */
  countFrom(addressGroup: string): number {
    let count = 0
    for (const client of this.#open.keys()) if (client.addressGroup === addressGroup) count++
    return count
  }

  begin(client: ClientState, decision: Decision): void {
    this.#open.set(client, decision)
    this.needs.readFlow.pause(client, 'deciding')
  }

  beginInQueue(client: ClientState, decision: Decision): void {
    this.#inQueue.set(client, decision)
    this.needs.readFlow.pause(client, 'deciding')
  }

  /** The request has succeeded. Call `nextLines` after sending the reply. */
  end(client: ClientState): void {
    this.#open.delete(client)
    this.#inQueue.delete(client)
  }

  /** Defers a command until the client's pending login or registration ends. @returns false if too many are deferred */
  keepLine(client: ClientState, run: () => void): boolean {
    const lines = this.#queued.get(client) ?? []
    if (lines.length >= maxQueuedCommands) return false
    this.#queued.set(client, lines)
    lines.push(run)
    return true
  }

  /** Runs the queued commands and resumes reading. */
  nextLines(client: ClientState): void {
    for (;;) {
      if (this.of(client) !== undefined) return
      const lines = this.#queued.get(client)
      const run = lines?.shift()
      if (lines?.length === 0) this.#queued.delete(client)
      if (run === undefined) break
      run()
    }
    this.needs.readFlow.resume(client, 'deciding')
  }

  clientLeft(client: ClientState): void {
    this.end(client)
    this.#queued.delete(client)
  }

  tick(): void {
    for (const [client, decision] of [...this.#open])
      if (this.needs.time.nowMs >= decision.deadlineMs && this.#open.get(client) === decision)
        decision.onDeadline()
    for (const decision of this.#inQueue.values()) {
      if (this.needs.time.nowMs < decision.deadlineMs) return
      decision.onDeadline()
    }
  }

  nextDeadlineMs(): number | undefined {
    if (this.#open.size + this.#inQueue.size === 0) return undefined
    return Math.min(firstDeadlineMs(this.#open), firstDeadlineMs(this.#inQueue))
  }
}

/** The requests in one map have the same timeout, so the oldest expires first. */
const firstDeadlineMs = (decisions: ReadonlyMap<ClientState, Decision>): number =>
  decisions.values().next().value?.deadlineMs ?? Infinity
