/** The results of a chaos run, and the guarantees that were violated. */
import { isClean } from '../../../shared/workload/delivery-audit.js'
import { grouped } from '../../../shared/terminal/readable-numbers.js'
import type { Verdict } from '../clients/chaos-clients.js'
import type { ChosenExtras } from '../choose-extras.js'
import type { Drill } from '../schedule/fault.js'
import type { HealingFigure } from '../checks/healing-times.js'
import type { Standstill } from '../fleet/machine-watch.js'
import type { Region } from '../fleet/regions.js'

export interface RoundReport {
  /** Start of the round, relative to the run's first message. */
  readonly atMs: number
  readonly faults: readonly string[]
  /** Kinds of the injected faults, for grouping the statistics. */
  readonly kinds: readonly string[]
  /** Faults that were skipped, each with its reason. */
  readonly spared: readonly string[]
  /**
   * Time from the round's first fault until the servers formed one tree again with the root connected to a clock.
   * Undefined if recovery timed out.
   */
  readonly wholeAfterMs: number | undefined
  /**
   * Longest delivery gap among clients of unaffected servers, or undefined if there were none. The next field covers
   * clients of faulted servers.
   */
  readonly longestSilenceMs: number | undefined
  readonly longestSilenceOfStruckMs: number | undefined
  /** Why total order was not guaranteed in this round, or undefined if it was. */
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
  /** Rounds whose only fault was a pause too short to detect. `movesInShort` counts servers that moved anyway. */
  readonly short: number
  readonly movesInShort: number
  /** Rounds whose only fault was a long pause. `movesAfterLong` counts servers orphaned after the pause ended. */
  readonly long: number
  readonly movesAfterLong: number
}

export interface ChaosReport extends ChosenExtras, Verdict {
  readonly seed: number
  readonly servers: number
  /** Number of clients that receive every broadcast, of which `pages` connect over WebSocket. */
  readonly clients: number
  readonly pages: number
  readonly perSecond: number
  readonly data: boolean
  /** The simulated regions, if the run has high-latency links. */
  readonly regions: readonly Region[]
  /** False if all processes share one address, so that a partition blocks only a server's inbound connections. */
  readonly cutsKnowSpeakers: boolean
  /** Time from the first message to the end of the last round. */
  readonly faultsMs: number
  readonly struck: number
  readonly rounds: readonly RoundReport[]
  /** Number of messages exempt from the total-order check, because they were sent during a long partition. */
  readonly withoutOrder: number
  /** Result of polling the replicated clocks throughout the run, or undefined with a single clock. */
  readonly clocks: { readonly asked: number; readonly faults: readonly string[] } | undefined
  readonly healing: readonly HealingFigure[]
  readonly pauses: PauseFigures
  /** Processes that ended unexpectedly. */
  readonly unexpectedEnds: readonly string[]
  /** Stalls reported by servers that were not paused, which indicate an overloaded machine. */
  readonly stalls: { readonly count: number; readonly longestMs: number }
  /** The longest period for which a process was starved of CPU, if any was. */
  readonly longestStandstill: Standstill | undefined
  /** Folder with logs and deliveries, saved after a violated guarantee. Relative to the working directory. */
  readonly keptIn?: string
}

/** Describes each violated guarantee. The list is empty if all held. */
export function violations(report: ChaosReport): string[] {
  const { audit, topics, devices, mqtt, rounds, pauses } = report
  const broken: string[] = []
  const add = (count: number, label: string): void => {
    if (count > 0) broken.push(`${grouped(count)} ${label}`)
  }
  add(audit.lost, 'lost')
  add(audit.twice, 'twice')
  add(audit.outOfOrder, 'out of order')
  add(audit.unacknowledged, 'never acknowledged')
  for (const [who, result] of Object.entries({
    'topic subscribers': topics,
    devices,
    'MQTT clients': mqtt,
  })) {
    if (result === undefined) continue
    add(result.lost, `lost for ${who}`)
    add(result.twice, `duplicated for ${who}`)
    add(result.outOfOrder, `out of order for ${who}`)
    add(result.unasked, `not matching any filter, for ${who}`)
  }
  add(mqtt?.unacknowledged ?? 0, 'MQTT messages never acknowledged')
  add(report.missed, 'missed within retention')
  add(report.refusedLogins, 'device logins rejected')
  add(report.timestampFaults.length, 'non-increasing timestamps')
  add(report.clocks?.faults.length ?? 0, 'duplicate or stale timestamps')
  add(rounds.filter(({ wholeAfterMs }) => wholeAfterMs === undefined).length, 'recoveries that timed out')
  for (const { drill } of rounds) {
    if (drill === undefined || drill.excuse !== undefined) continue
    if (drill.commitGapMs > drill.limitMs)
      add(Math.round(drill.commitGapMs), `ms without a commit (${drill.name})`)
    add(drill.flapped.length, `moved (${drill.name})`)
  }
  add(pauses.movesInShort, 'moved during a short pause')
  add(pauses.movesAfterLong, 'lost their parent after a paused server resumed')
  for (const end of report.unexpectedEnds) broken.push(`${end} exited unexpectedly`)
  return broken
}

export const guaranteesHeld = (report: ChaosReport): boolean =>
  isClean(report.audit) && violations(report).length === 0
