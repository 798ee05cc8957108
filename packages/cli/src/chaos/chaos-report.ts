/** What a chaos run has found, and which promises it broke. */
import { isFlawless } from '../demo/delivery-audit.js'
import { grouped } from '../terminal/readable-numbers.js'
import type { Verdict } from './cast.js'
import type { ChosenExtras } from './choose-extras.js'
import type { Drill } from './fault.js'
import type { HealingFigure } from './healing-times.js'
import type { Standstill } from './machine-watch.js'
import type { Region } from './regions.js'

export interface RoundReport {
  /** When it began, counted from the first message. */
  readonly atMs: number
  readonly faults: readonly string[]
  /** Of those that struck, for figures. */
  readonly kinds: readonly string[]
  /** Did not strike, and why. */
  readonly spared: readonly string[]
  /**
   * From the first fault until, after the last, one whole tree was seen whose root has the time of a clock; undefined:
   * not within the limit.
   */
  readonly wholeAfterMs: number | undefined
  /**
   * Longest time without a message that a client saw; clients of a server that was struck are counted separately.
   * Undefined: there was no such client.
   */
  readonly longestSilenceMs: number | undefined
  readonly longestSilenceOfStruckMs: number | undefined
  /** Why one order was not promised; undefined: it was. */
  readonly orderFreeSince: string | undefined
  readonly drill?: DrillReport | undefined
}

export interface DrillReport extends Drill {
  /** The longest time without a commit at the other servers, while the round's last fault lasted. */
  readonly commitGapMs: number
  /** Servers that changed their position in the tree or reported a stall, although a disk was only slow. */
  readonly flapped: readonly string[]
  /** Why the round is measured but not checked. */
  readonly excuse: string | undefined
}

export interface PauseFigures {
  /** Pauses too short to be noticed, struck alone; and other servers that moved in spite of that. */
  readonly short: number
  readonly movesInShort: number
  /** Longer, struck alone; and other servers that lost their parent after the paused one had woken up. */
  readonly long: number
  readonly movesAfterLong: number
}

export interface ChaosReport extends ChosenExtras, Verdict {
  readonly seed: number
  readonly servers: number
  /** They hear everything; so many of them speak over a WebSocket, as pages do. */
  readonly clients: number
  readonly pages: number
  readonly perSecond: number
  readonly data: boolean
  /** Where lines are far. */
  readonly regions: readonly Region[]
  /** False: all processes share one address, and a cut stops only what others have opened to a server. */
  readonly cutsKnowSpeakers: boolean
  /** From the first message to the end of the last round. */
  readonly faultsMs: number
  readonly struck: number
  readonly rounds: readonly RoundReport[]
  /** Messages without a promised order: sent while parts of the network were partitioned for too long. */
  readonly withoutOrder: number
  /** Asked all the time beside the servers; undefined: there was one clock. */
  readonly clocks: { readonly asked: number; readonly faults: readonly string[] } | undefined
  readonly healing: readonly HealingFigure[]
  readonly pauses: PauseFigures
  /** Processes that ended unexpectedly. */
  readonly unexpectedEnds: readonly string[]
  /** Servers that found that they had stood still, although they were not paused: a busy machine. */
  readonly stalls: { readonly count: number; readonly longestMs: number }
  /** The longest time for which a process got no processor; undefined: each had one when it needed it. */
  readonly longestStandstill: Standstill | undefined
  /** Where logs and deliveries are kept after a broken promise, relative to the current folder. */
  readonly keptIn?: string
}

/** In words; empty: every promise held. */
export function brokenPromises(report: ChaosReport): string[] {
  const { audit, topics, devices, mqtt, rounds, pauses } = report
  const broken: string[] = []
  const tell = (count: number, words: string): void => {
    if (count > 0) broken.push(`${grouped(count)} ${words}`)
  }
  tell(audit.lost, 'lost')
  tell(audit.twice, 'twice')
  tell(audit.outOfOrder, 'out of order')
  tell(audit.unacknowledged, 'never acknowledged')
  for (const [who, result] of Object.entries({
    'topic subscribers': topics,
    devices,
    'MQTT clients': mqtt,
  })) {
    if (result === undefined) continue
    tell(result.lost, `lost for ${who}`)
    tell(result.twice, `duplicated for ${who}`)
    tell(result.outOfOrder, `out of order for ${who}`)
    tell(result.unasked, `not matching any filter, for ${who}`)
  }
  tell(mqtt?.unacknowledged ?? 0, 'MQTT messages never acknowledged')
  tell(report.missed, 'missed within retention')
  tell(report.refusedLogins, 'device logins rejected')
  tell(report.timestampFaults.length, 'non-increasing timestamps')
  tell(report.clocks?.faults.length ?? 0, 'duplicate or stale timestamps')
  tell(rounds.filter(({ wholeAfterMs }) => wholeAfterMs === undefined).length, 'recoveries that timed out')
  for (const { drill } of rounds) {
    if (drill === undefined || drill.excuse !== undefined) continue
    if (drill.commitGapMs > drill.limitMs)
      tell(Math.round(drill.commitGapMs), `ms without a commit (${drill.name})`)
    tell(drill.flapped.length, `moved (${drill.name})`)
  }
  tell(pauses.movesInShort, 'moved during a short pause')
  tell(pauses.movesAfterLong, 'lost their parent after a paused server resumed')
  for (const end of report.unexpectedEnds) broken.push(`${end} exited unexpectedly`)
  return broken
}

export const heldItsPromises = (report: ChaosReport): boolean =>
  isFlawless(report.audit) && brokenPromises(report).length === 0
