/**
 * Tracks the configured parent (`-rp`) until this server first joins a tree. While a server at that address may be in a
 * tree, this one does not become root: that would create two clusters, each with clients.
 */
import { type Address, sameEndpoint } from '@jwp/protocol'
import type { PollAnswer } from './poll.js'
import type { TreeParts } from '../parts.js'

export type ConfiguredParentNeeds = Pick<TreeParts, 'options' | 'outbox' | 'time' | 'timers'>

export class ConfiguredParent {
  /** When the parent last accepted a connection. Undefined if it never has, or is refusing connections. */
  #acceptedMs: number | undefined
  /** Since when the parent has accepted connections without a JWP response. */
  #silentSinceMs: number | undefined
  #isLost = false
  /** The parent is an orphan too, or cannot accept this server, so the normal election applies. */
  #cannotAcceptUs = false

  constructor(
    private readonly needs: ConfiguredParentNeeds,
    private readonly address: Address,
  ) {}

  is(address: Address): boolean {
    return sameEndpoint(address, this.address)
  }

  connected(): void {
    const { nowMs } = this.needs.time
    this.#acceptedMs = nowMs
    this.#silentSinceMs ??= nowMs
  }

  /** The connection was refused. */
  refused(): void {
    this.#acceptedMs = undefined
    this.#silentSinceMs = undefined
    this.#isLost = false
  }

  answered(answer: PollAnswer): void {
    this.connected()
    this.#silentSinceMs = undefined
    this.#isLost = false
    // Keep waiting for a parent that reports our name as taken. Either the name is freed within the heartbeat timeout,
    // or this server stops.
    this.#cannotAcceptUs = answer.is === 'orphan' || (answer.is === 'useless' && answer.why !== 'taken')
  }

  /** Whether to keep waiting for the configured parent, however long we have been an orphan. */
  isStillExpected(): boolean {
    const { time, options, timers } = this.needs
    if (this.#acceptedMs === undefined || this.#cannotAcceptUs || this.#isLost) return false
    // Any recently accepted connection counts, so that an attempt that fails through packet loss does not end the wait.
    return time.nowMs - this.#acceptedMs <= options.timing.freshAloneMs + timers.graceMs()
  }

  /** Called periodically. Reports once if the parent has been silent for too long. */
  check(): void {
    const { time, options, outbox } = this.needs
    const forMs = time.nowMs - (this.#silentSinceMs ?? time.nowMs)
    if (this.#isLost || forMs < options.timing.configuredParentSilenceMs) return
    const { host, port } = this.address
    this.#isLost = true
    outbox.report({ event: 'parent-says-nothing', host, port, forMs })
  }
}
