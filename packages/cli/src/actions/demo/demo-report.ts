/** What a demo has measured, and how it is shown. */
import type { Palette } from '../../shared/terminal/palette.js'
import { textColumns, type Cell } from '../../shared/terminal/text-columns.js'
import { grouped, milliseconds } from '../../shared/terminal/readable-numbers.js'
import { isClean, type AuditResult } from '../../shared/workload/delivery-audit.js'

export interface KillReport {
  /** Name of the server that was killed. */
  readonly server: string
  readonly role: 'root' | 'inner server' | 'leaf'
  /** Time from SIGKILL until the survivors formed one tree, or undefined if that timed out. */
  readonly wholeAfterMs: number | undefined
  /** Longest delivery gap after the kill among clients of surviving servers. */
  readonly longestSilenceMs: number
  /** Longest delivery gap among the killed server's clients, which had to fail over. */
  readonly longestSilenceOfMovedMs: number
  /** Longest delivery gap just before the kill, as a baseline. */
  readonly usualSilenceMs: number
}

export interface DemoReport {
  readonly servers: number
  readonly clients: number
  readonly perSecond: number
  readonly kills: readonly KillReport[]
  readonly audit: AuditResult
  /** Whether the surviving servers formed one tree at the end. */
  readonly isHealed: boolean
  /** Time from starting the first process to the final result. */
  readonly durationMs: number
}

/**
 * Whether all guarantees held: every message was acknowledged, none was lost, duplicated or reordered, and the tree
 * healed. Timings are not checked, because they depend on the machine's load.
 */
export const isSuccess = (report: DemoReport): boolean => isClean(report.audit) && report.isHealed

export function drawReport(report: DemoReport, palette: Palette): string[] {
  return [
    palette('bold', 'killed with SIGKILL (measured)'),
    ...textColumns([killHeader, ...report.kills.map(killRow)], palette),
    '',
    palette(
      'bold',
      `${grouped(report.audit.sent)} messages, each expected at ${report.clients} clients (guaranteed)`,
    ),
    ...textColumns(auditRows(report), palette),
    '',
    verdict(report, palette),
  ]
}

const killHeader: Cell[] = ['server', 'tree healed', 'longest delivery gap', 'its client', 'before kill'].map(
  (text, at) => ({ text, style: 'dim', align: at === 0 ? 'left' : 'right' }),
)

function killRow(kill: KillReport): Cell[] {
  const whole = kill.wholeAfterMs === undefined ? 'timed out' : milliseconds(kill.wholeAfterMs)
  return [
    { text: `${kill.server} (${kill.role})` },
    { text: whole, align: 'right', style: kill.wholeAfterMs === undefined ? 'yellow' : undefined },
    { text: milliseconds(kill.longestSilenceMs), align: 'right' },
    { text: milliseconds(kill.longestSilenceOfMovedMs), align: 'right' },
    { text: milliseconds(kill.usualSilenceMs), align: 'right' },
  ]
}

function auditRows({ audit, isHealed }: DemoReport): Cell[][] {
  const count = (text: string, value: number, isBad: boolean): Cell[] => [
    { text },
    { text: grouped(value), align: 'right', style: isBad ? 'red' : 'green' },
  ]
  const neutral = (text: string, value: number): Cell[] => [
    { text },
    { text: grouped(value), align: 'right' },
  ]
  return [
    neutral('acknowledged', audit.acknowledged),
    count('not acknowledged', audit.unacknowledged, audit.unacknowledged > 0),
    neutral('delivered', audit.delivered),
    count('lost', audit.lost, audit.lost > 0),
    count('twice', audit.twice, audit.twice > 0),
    count('out of order', audit.outOfOrder, audit.outOfOrder > 0),
    [
      { text: 'one tree at the end' },
      { text: isHealed ? 'yes' : 'no', align: 'right', style: isHealed ? 'green' : 'red' },
    ],
  ]
}

function verdict(report: DemoReport, palette: Palette): string {
  const seconds = (report.durationMs / 1_000).toFixed(1)
  return isSuccess(report)
    ? palette('green', `No loss, no duplicates, one total order. (${seconds} s)`)
    : palette('red', `A guarantee was violated. (${seconds} s)`)
}
