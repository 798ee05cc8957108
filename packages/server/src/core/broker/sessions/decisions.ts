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
  readonly #queued = new Map<ClientState, (() => void)[]>()

  constructor(private readonly needs: DecisionsNeeds) {}

  of(client: ClientState): Decision | undefined {
    return this.#open.get(client)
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

  /** The request has succeeded. Call `nextLines` after sending the reply. */
  end(client: ClientState): void {
    this.#open.delete(client)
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
      if (this.#open.has(client)) return
      const lines = this.#queued.get(client)
      const run = lines?.shift()
      if (lines?.length === 0) this.#queued.delete(client)
      if (run === undefined) break
      run()
    }
    this.needs.readFlow.resume(client, 'deciding')
  }

  clientLeft(client: ClientState): void {
    this.#open.delete(client)
    this.#queued.delete(client)
  }

  tick(): void {
    for (const [client, decision] of [...this.#open])
      if (this.needs.time.nowMs >= decision.deadlineMs && this.#open.get(client) === decision)
        decision.onDeadline()
  }

  nextDeadlineMs(): number | undefined {
    if (this.#open.size === 0) return undefined
    // All requests have the same timeout, so the oldest expires first.
    for (const { deadlineMs } of this.#open.values()) return deadlineMs
    return undefined
  }
}
