/**
 * Decides which messages the total-order guarantee covers (docs/reference/partitions.md). After a partition longer than
 * the bound, each side may have its own order, so messages sent during it are checked only for loss, duplicates and
 * per-publisher order. The decision uses only the faults' actual timing, so that a server bug cannot exempt itself.
 */
import type { Receipt } from '../../../shared/workload/delivery-audit.js'
import type { SteadyPublisher } from '../../../shared/workload/steady-publisher.js'
import { endsServers, isPartition } from '../schedule/fault.js'
import { lengthOf, longestCovered, type Span } from '../span.js'
import type { InjectedFault } from '../faults/inject-fault.js'

/**
 * Longest pause that preserves total order: the heartbeat timeout (1 s), minus one heartbeat interval (250 ms), plus
 * twice `pollMs`. An election polls a paused server twice, because its port still accepts connections.
 */
const longestPauseMs = 1_550
/**
 * Longest partition that preserves total order. It is one `pollMs` shorter than for a pause, because an election does
 * not retry a blocked connection attempt in time.
 */
const longestCutMs = 1_150
/**
 * After all servers were down, they must restart within this time of each other to preserve total order. A restarted
 * server waits 2 s for the others before it becomes root alone; the rest is a margin.
 */
const longestReturnMs = 1_800

/** How long servers that elect a root wait for one that does not answer. */
const pollMs = 400
/**
 * Outages closer together than one heartbeat interval count as one, because no heartbeat may have passed between them.
 */
const heartbeatMs = 250

/** The reason reported when CPU starvation, rather than an injected fault, suspends a guarantee. */
export const busyMachine = 'the machine was too busy'

/**
 * Returns why total order is not guaranteed for a round, or undefined if it is.
 * @param standstills periods of CPU starvation, which count as pauses
 */
export function orderExemption(
  struck: readonly InjectedFault[],
  standstills: readonly Span[] = [],
): string | undefined {
  return exemptionForFaults(struck) ?? exemptionForOverload(struck, standstills)
}

function exemptionForOverload(
  struck: readonly InjectedFault[],
  standstills: readonly Span[],
): string | undefined {
  const happened = struck.filter(({ skipReason }) => skipReason === undefined)
  const partitions = happened.filter(({ fault }) => isPartition(fault))
  const hasCut = partitions.some(({ fault }) => fault.kind !== 'pause')
  const silentMs = longestCovered([...partitions, ...standstills], heartbeatMs)
  const isTooLong = standstills.length > 0 && silentMs > (hasCut ? longestCutMs : longestPauseMs)
  const isInElection =
    happened.some(({ fault }) => endsServers(fault)) && standstills.some((each) => lengthOf(each) > pollMs)
  return isTooLong || isInElection ? busyMachine : undefined
}

function exemptionForFaults(struck: readonly InjectedFault[]): string | undefined {
  const happened = struck.filter(({ skipReason }) => skipReason === undefined)
  const partitions = happened.filter(({ fault }) => isPartition(fault))
  const blackout = happened.find(({ fault }) => fault.kind === 'blackout')
  if (blackout !== undefined)
    return (blackout.returnSpreadMs ?? 0) > longestReturnMs ? 'they came back too far apart' : undefined
  if (partitions.length === 0) return undefined
  const fromMs = Math.min(...partitions.map((each) => each.fromMs))
  const lastedMs = Math.max(...partitions.map(({ toMs }) => toMs)) - fromMs
  const hasCut = partitions.some(({ fault }) => fault.kind !== 'pause')
  if (lastedMs > (hasCut ? longestCutMs : longestPauseMs)) return 'partitioned for too long'
  return happened.some(({ fault }) => endsServers(fault))
    ? 'servers ended while others were partitioned'
    : undefined
}

/** Tracks the ranges of each publisher's message numbers that are exempt from the total-order check. */
export class OrderExemptions {
  readonly #publishers: readonly SteadyPublisher[]
  readonly #ranges = new Map<string, { from: number; to: number }[]>()

  constructor(publishers: readonly SteadyPublisher[]) {
    this.#publishers = publishers
  }

  /** Marks the start of a round: for each publisher, the first message number that may not be ordered yet. */
  begin(): ReadonlyMap<string, number> {
    return new Map(
      this.#publishers.map((publisher) => {
        const { sent } = publisher.notes()
        // Go back one more second, because recently acknowledged messages may still be in flight to other servers.
        return [publisher.name, sent - publisher.unacknowledged - Math.ceil(publisher.perSecond)]
      }),
    )
  }

  /** Exempts all messages sent since the `begin` mark. */
  end(begin: ReadonlyMap<string, number>): void {
    for (const publisher of this.#publishers) {
      const ranges = this.#ranges.get(publisher.name) ?? []
      ranges.push({ from: begin.get(publisher.name) ?? 0, to: publisher.notes().sent })
      this.#ranges.set(publisher.name, ranges)
    }
  }

  /** Number of messages exempt from the total-order check. */
  get count(): number {
    let count = 0
    for (const publisher of this.#publishers) {
      const { name, sent } = publisher.notes()
      for (let number = 1; number <= sent; number++)
        if (!this.isGuaranteed({ publisher: name, number })) count += 1
    }
    return count
  }

  readonly isGuaranteed = ({ publisher, number }: Receipt): boolean =>
    !(this.#ranges.get(publisher) ?? []).some(({ from, to }) => number >= from && number <= to)
}
