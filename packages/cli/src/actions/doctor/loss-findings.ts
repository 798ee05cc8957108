/** Findings about messages that servers have recently dropped, or will soon have to drop. */
import type { ServerStatus } from '@jwp/protocol'
import { describeLoss } from '@jwp/protocol/internal'
import { amountOf, counted } from '../../shared/terminal/readable-numbers.js'
import type { Finding } from './machine-findings.js'

/** Long enough for an operator to return from a holiday. */
const recentMs = 30 * 86_400_000

export function lossFindings({ name, losses = [] }: Pick<ServerStatus, 'name' | 'losses'>): Finding[] {
  return losses
    .filter(({ agoMs }) => agoMs < recentMs)
    .map((loss) => {
      const { what, why, remedy } = describeLoss(loss)
      return { kind: 'risk', what: `${name} ${what}, most recently ${ago(loss.agoMs)}: ${why}`, next: remedy }
    })
}

export function historyFindings({ name, history }: Pick<ServerStatus, 'name' | 'history'>): Finding[] {
  if (history === undefined) return []
  const findings: Finding[] = []
  if (history.missing > 0)
    findings.push({
      kind: 'risk',
      what: `${name} lacks history that no reachable server has (ranges: ${history.missing})`,
      next: 'start a server that has it; until then, readers get a gap',
    })
  const { disk } = history
  if (disk !== undefined && disk.free < 2 * disk.floor) {
    const floor = `--history-min-free (${amountOf(disk.floor, 'bytes')})`
    const isNearlyFull = disk.free < disk.reserve
    const effect = isNearlyFull
      ? 'backlogs, MQTT sessions and groups can lose messages'
      : disk.free < disk.floor
        ? `below ${floor}, new history replaces the oldest`
        : `the history stops growing at ${floor}`
    findings.push({
      kind: isNearlyFull ? 'wrong' : 'risk',
      what: `the disk of ${name} has ${amountOf(disk.free, 'bytes')} free: ${effect}`,
      next: 'free disk space, or lower --history-min-free',
    })
  } else if (history.bytes > 0.9 * history.capacity)
    findings.push({
      kind: 'risk',
      what: `the history of ${name} is near its capacity: the heaviest topics lose their oldest messages`,
      next: 'raise --history-bytes, free disk space, or shorten a policy: jwp retention list',
    })
  return findings
}

function ago(ms: number): string {
  const minutes = Math.floor(ms / 60_000)
  if (minutes === 0) return 'just now'
  if (minutes < 120) return `${counted(minutes, 'minute')} ago`
  const hours = Math.floor(minutes / 60)
  return `${hours < 48 ? counted(hours, 'hour') : counted(Math.floor(hours / 24), 'day')} ago`
}
