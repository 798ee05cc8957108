/**
 * A server's wall clock is set forward or back, by seconds or days. Or its machine is suspended: nothing runs, the
 * monotonic clock stops, and the wall clock has advanced when it wakes.
 */
import type { Random } from '@jwp/protocol'
import type { FaultContext, FaultScene } from './fault-scene.js'
import { drawTarget, describeTarget, type Target } from './target.js'

export interface CalendarFault {
  readonly kind: 'calendar'
  readonly atMs: number
  /** How far the wall clock jumps, in addition to the elapsed time. */
  readonly byMs: number
  /** How long the machine is suspended first. With 0, only the wall clock is set. */
  readonly sleepsMs: number
  readonly target: Target
}

const hourMs = 3_600_000
const dayMs = 24 * hourMs

export function drawCalendars(random: Random, context: FaultContext): CalendarFault[] {
  const names = context.servers.map((server) => server.name)
  const faults: CalendarFault[] = []
  for (let k = random.below(4); k > 0; k--) {
    const sleepsMs = random.chance(0.4) ? random.pick([50, 200, 800]) : 0
    faults.push({
      kind: 'calendar',
      atMs: Math.floor(random.between(context.fromMs, context.toMs)),
      byMs: sleepsMs > 0 ? hourMs : random.pick([-3 * dayMs, -hourMs, 90_000, 2 * dayMs, 3 * dayMs]),
      sleepsMs,
      target: drawTarget(random, names),
    })
  }
  return faults
}

export function strikeCalendar(scene: FaultScene, { target, byMs, sleepsMs }: CalendarFault): void {
  const server = scene.find(target)
  if (server === undefined) return
  if (sleepsMs === 0) return server.setCalendar(byMs)
  if (server.state !== 'running') return
  const wakeUp = server.sleep(byMs)
  scene.queue.after(sleepsMs, wakeUp)
  scene.atHeal(wakeUp)
}

export function describeCalendar({ target, byMs, sleepsMs }: CalendarFault): string {
  const sleep =
    sleepsMs > 0 ? `the machine of ${describeTarget(target)} sleeps for ${sleepsMs}ms, and its` : `the`
  const owner = sleepsMs > 0 ? '' : ` of ${describeTarget(target)}`
  return `${sleep} calendar${owner} goes by ${byMs}ms`
}
