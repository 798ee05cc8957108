/**
 * Finds out which clocks and members of etcd work, so that operators learn of a lost spare before a failover needs it.
 * Whenever one clock has answered the root's periodic read of the record, the root sends that read to the others too.
 */
import type { ClockAddress } from '@jwp/protocol'
import type { EtcdMembers, RecordResult, StrictStatus } from '@jwp/protocol/internal'
import type { Effects } from '../../base/outbox.js'
import type { Shared } from '../../base/shared.js'
import { isSameClock, type ClockChoice } from '../time/clock-choice.js'
import type { RecordEffect } from './record-request.js'

/** The least time between surveys, which is also the time that a clock has for its answer. */
const everyMs = 4_000

interface Surveyed {
  readonly address: ClockAddress
  /** Set while the answer is awaited. */
  nonce: number | undefined
  isUp: boolean
}

export interface ClockSurveyNeeds extends Pick<Shared, 'time'> {
  readonly outbox: Effects<RecordEffect>
  readonly clocks: Pick<ClockChoice, 'all'>
  readonly nextNonce: () => number
}

export class ClockSurvey {
  #surveyed: Surveyed[] = []
  #etcd: EtcdMembers | undefined
  #nextMs = 0

  constructor(private readonly needs: ClockSurveyNeeds) {}

  /** A clock counts as up until it has failed a survey. */
  get status(): Pick<StrictStatus, 'clocks' | 'etcd'> {
    const clocks = this.needs.clocks.all.map((address) => ({
      ...address,
      isUp: this.#of(address)?.isUp ?? true,
    }))
    return { clocks, etcd: this.#etcd }
  }

  /** Discards the results of an earlier term. */
  reset(): void {
    this.#surveyed = []
    this.#etcd = undefined
  }

  /** This clock has just served a read. */
  begin(working: ClockAddress, etcd: EtcdMembers | undefined, cluster: string | undefined): void {
    const { clocks, outbox, time, nextNonce } = this.needs
    this.#etcd = etcd
    if (time.nowMs < this.#nextMs) return
    this.#nextMs = time.nowMs + everyMs
    const others = clocks.all.filter((address) => !isSameClock(address, working))
    this.#surveyed = others.map((address) => {
      const before = this.#of(address)
      const isSilent = before?.nonce !== undefined
      const nonce = nextNonce()
      outbox.push({ type: 'ask-record', clock: address, nonce, cluster, write: undefined, anew: isSilent })
      return { address, nonce, isUp: !isSilent && before?.isUp !== false }
    })
  }

  answered({ nonce, info }: Pick<RecordResult, 'info' | 'nonce'>): void {
    const clock = this.#surveyed.find((each) => each.nonce === nonce)
    if (clock === undefined) return
    clock.nonce = undefined
    clock.isUp = info === undefined
  }

  #of(address: ClockAddress): Surveyed | undefined {
    return this.#surveyed.find((each) => isSameClock(each.address, address))
  }
}
