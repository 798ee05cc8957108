/**
 * Gives the configured parent priority over stored contacts. Until this server first joins a tree, it prefers that
 * parent as long as it responds, and reports why it cannot be joined.
 */
import { type Address, sameEndpoint } from '@jwp/protocol'
import { endpointKey } from '../links/endpoint-key.js'
import type { Candidate, Poll, PollAnswer } from './poll.js'
import { ConfiguredParent, type ConfiguredParentNeeds } from './configured-parent.js'
import type { StopCode } from './stop-code.js'
import type { TreeParts } from '../parts.js'

export type NamedParentNeeds = ConfiguredParentNeeds & Pick<TreeParts, 'deadpool' | 'options' | 'outbox'>

export class NamedParent {
  /** Undefined if no parent is configured. */
  readonly #configured: ConfiguredParent | undefined
  /** After the first join, the configured parent is an ordinary contact. */
  #hasJoined = false
  /** When the configured parent last responded; initially, when polling began. */
  #respondedMs: number | undefined
  /** The last reported reason why the configured parent was unreachable. */
  #reportedReason: string | undefined

  constructor(private readonly needs: NamedParentNeeds) {
    const { remote } = needs.options
    this.#configured = remote && new ConfiguredParent(needs, remote)
  }

  get hasJoined(): boolean {
    return this.#hasJoined
  }

  /** Call on joining a tree. The server addresses saved before the restart are then no longer needed. */
  joined(): void {
    this.#hasJoined = true
    this.needs.deadpool.forgetRemembered()
  }

  /**
   * Whether this is the configured parent's address. Always false once this server has joined a tree, since that parent
   * then has no priority.
   */
  is(address: Address | undefined): boolean {
    const { remote } = this.needs.options
    return !this.#hasJoined && remote !== undefined && address !== undefined && sameEndpoint(address, remote)
  }

  /** Checks at the start of a poll whether the configured parent has been silent for too long. */
  beginPoll(): void {
    this.#askRememberedIfDue()
    if (!this.#hasJoined) this.#configured?.check()
  }

  /** A server accepted our connection. */
  connected(address: Address | undefined): void {
    if (address !== undefined && this.#configured?.is(address) === true) this.#configured.connected()
  }

  /** A server sent any response. */
  spoke(address: Address | undefined): void {
    if (this.is(address)) this.#respondedMs = this.needs.time.nowMs
  }

  /** The connection was refused. */
  gone(address: Address): void {
    if (this.#configured?.is(address) === true) this.#configured.refused()
  }

  answered(address: Address, answer: PollAnswer): void {
    const hasResponded = answer.is !== 'gone' && answer.is !== 'unreachable'
    if (hasResponded && this.#configured?.is(address) === true) this.#configured.answered(answer)
  }

  /** Whether the configured parent may be in a tree, in which case this server must not become root. */
  isStillExpected(): boolean {
    return !this.#hasJoined && this.#configured?.isStillExpected() === true
  }

  /** The configured parent's entry in this poll. */
  in(poll: Poll): Candidate | undefined {
    return poll.all().find(({ address }) => this.is(address))
  }

  /**
   * Whether to wait for the configured parent although other servers would accept us. The wait is bounded, since that
   * parent may be waiting for us.
   * @param sinceMs when the search began
   * @param windowEndsMs until when its answer can be expected
   */
  mayAcceptUs({ address, answer }: Candidate, sinceMs: number, windowEndsMs: number): boolean {
    const { time } = this.needs
    if (answer.is === 'dialling' || answer.is === 'silent')
      return time.nowMs < this.waitsUntilMs(sinceMs, windowEndsMs)
    if (!isNotReady(answer)) return false
    if (time.nowMs < sinceMs + this.needs.options.timing.rememberedAfterMs) return true
    this.reportUnreachable(address, 'it is not attached to a tree, but other servers are')
    return false
  }

  /**
   * When to stop waiting for the configured parent. The wait is longer if the parent accepts connections, since it may
   * just have high latency.
   */
  waitsUntilMs(sinceMs: number, windowEndsMs: number): number {
    if (this.#configured?.isStillExpected() !== true) return windowEndsMs
    return Math.max(windowEndsMs, sinceMs + this.needs.options.timing.rememberedAfterMs)
  }

  /** Tells the operator why this server does not join. */
  reportUnreachable(address: Address, info: string): void {
    // Polls repeat every few milliseconds; report each reason once.
    if (!this.is(address) || this.#reportedReason === info) return
    this.#reportedReason = info
    const { host, port } = address
    this.needs.outbox.report({ event: 'parent-unreachable', host, port, info })
  }

  /** Stops the server on a permanent rejection by the configured parent. @returns whether it stops */
  stopIf(address: Address, info: string, code: StopCode | undefined): boolean {
    if (!this.is(address)) return false
    this.needs.outbox.push({ type: 'stop', exitCode: 4, info, ...(code && { code }) })
    return true
  }

  /** If the configured parent seems gone permanently, falls back to the server addresses saved before the restart. */
  #askRememberedIfDue(): void {
    const { time, deadpool, options, outbox } = this.needs
    this.#respondedMs ??= time.nowMs
    const { remote, timing } = options
    if (this.#hasJoined || remote === undefined || !deadpool.hasRemembered) return
    if (time.nowMs < this.#respondedMs + timing.rememberedAfterMs) return
    outbox.report({ event: 'asking-remembered', count: deadpool.recall(), named: endpointKey(remote) })
  }
}

/** The server is alive but cannot accept children yet; it may soon be attached. */
export function isNotReady(answer: PollAnswer | undefined): boolean {
  return answer?.is === 'orphan' || answer?.is === 'busy'
}
