/** What `jwp chaos` prints. */
import { openReporter, type Reporter } from '../../demo/reporter.js'
import { counted } from '../../../shared/terminal/readable-numbers.js'
import { violations, guaranteesHeld, type ChaosReport, type RoundReport } from './chaos-report.js'
import type { ChosenExtras } from '../choose-extras.js'
import { describeFault } from '../schedule/describe-fault.js'
import { drawChaosReport } from './draw-report.js'
import type { Schedule } from '../schedule/draw-schedule.js'
import { extraLabels, extras, type Extra } from '../schedule/extra.js'
import { describeRegions, type Region } from '../fleet/regions.js'

export interface ChaosReporter extends Reporter {
  schedule(schedule: Schedule, seed: number, chosen: ChosenExtras, regions: readonly Region[]): void
  /** Prints a round's result. `left` is the number of rounds remaining. */
  round(report: RoundReport, left: number): void
  report(report: ChaosReport): void
}

const redrawEveryMs = 200

export async function openChaosReporter(json: boolean): Promise<ChaosReporter> {
  const reporter = await openReporter(json, 6, redrawEveryMs)
  const { palette, say, time, write } = reporter
  return {
    ...reporter,
    schedule({ names, parents, rounds }, seed, chosen, regions) {
      const tree = names
        .map((name, at) => (parents[at] === undefined ? name : `${name}<${names[parents[at]]}`))
        .join(' ')
      write(palette('bold', `seed ${seed}: tree ${tree}, ${rounds.length} rounds of faults`))
      for (const line of describeExtras(chosen, regions)) write(line)
      for (const { atMs, strikes } of rounds) {
        const faults = strikes.map(
          ({ afterMs, fault }) => (afterMs > 0 ? `+${afterMs} ms ` : '') + describeFault(fault),
        )
        write(`  ${time(atMs)}  ${faults.join('; ')}`)
      }
    },
    round({ wholeAfterMs, longestSilenceMs, longestSilenceOfStruckMs, orderFreeSince, drill }, left) {
      if (drill !== undefined) say(`  commits stopped for ${Math.round(drill.commitGapMs)} ms`)
      const silence = `longest delivery gap ${formatGap(longestSilenceMs)} (at faulted servers ${formatGap(longestSilenceOfStruckMs)})`
      say(
        wholeAfterMs === undefined
          ? palette('red', 'the cluster has not healed')
          : `  healed after ${Math.round(wholeAfterMs)} ms, ${silence}, ${counted(left, 'round')} to go` +
              (orderFreeSince === undefined
                ? ''
                : palette('dim', `; total order not checked: ${orderFreeSince}`)),
      )
    },
    report: (report) =>
      reporter.finish(
        { ok: guaranteesHeld(report), broken: violations(report), ...report },
        drawChaosReport(report, palette),
      ),
  }
}

/** Describes which optional features the run includes, omits or had to skip. */
function describeExtras({ extras: here, leftOut }: ChosenExtras, regions: readonly Region[]): string[] {
  const words = (list: readonly Extra[]): string => list.map((extra) => extraLabels[extra]).join(', ')
  const others = extras.filter(
    (extra) => !here.includes(extra) && leftOut.every((each) => each.extra !== extra),
  )
  return [
    ...(here.length > 0 ? [`  with ${words(here)}`] : []),
    ...(others.length > 0 ? [`  without ${words(others)}`] : []),
    ...leftOut.map(({ extra, why }) => `  ${extraLabels[extra]} skipped: ${why}`),
    ...(regions.length > 0 ? [`  regions: ${describeRegions(regions)}`] : []),
  ]
}

const formatGap = (ms: number | undefined) => (ms === undefined ? '-' : `${Math.round(ms)} ms`)
