/** What `jwp chaos` prints. */
import { openStage, type Stage } from '../demo/stage.js'
import { counted } from '../terminal/readable-numbers.js'
import { brokenPromises, heldItsPromises, type ChaosReport, type RoundReport } from './chaos-report.js'
import type { ChosenExtras } from './choose-extras.js'
import { describeFault } from './describe-fault.js'
import { drawChaosReport } from './draw-report.js'
import type { Schedule } from './draw-schedule.js'
import { extraInWords, extras, type Extra } from './extra.js'
import { regionsInWords, type Region } from './regions.js'

export interface ChaosStage extends Stage {
  schedule(schedule: Schedule, seed: number, chosen: ChosenExtras, regions: readonly Region[]): void
  /** Prints a round's result. `left` is the number of rounds remaining. */
  round(report: RoundReport, left: number): void
  report(report: ChaosReport): void
}

const redrawEveryMs = 200

export async function openChaosStage(json: boolean): Promise<ChaosStage> {
  const stage = await openStage(json, 6, redrawEveryMs)
  const { palette, say, time, write } = stage
  return {
    ...stage,
    schedule({ names, parents, rounds }, seed, chosen, regions) {
      const tree = names
        .map((name, at) => (parents[at] === undefined ? name : `${name}<${names[parents[at]]}`))
        .join(' ')
      write(palette('bold', `seed ${seed}: tree ${tree}, ${rounds.length} rounds of faults`))
      for (const line of surroundings(chosen, regions)) write(line)
      for (const { atMs, strikes } of rounds) {
        const faults = strikes.map(
          ({ afterMs, fault }) => (afterMs > 0 ? `+${afterMs} ms ` : '') + describeFault(fault),
        )
        write(`  ${time(atMs)}  ${faults.join('; ')}`)
      }
    },
    round({ wholeAfterMs, longestSilenceMs, longestSilenceOfStruckMs, orderFreeSince, drill }, left) {
      if (drill !== undefined) say(`  commits stopped for ${Math.round(drill.commitGapMs)} ms`)
      const silence = `longest delivery gap ${silenceWords(longestSilenceMs)} (at faulted servers ${silenceWords(longestSilenceOfStruckMs)})`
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
      stage.finish(
        { ok: heldItsPromises(report), broken: brokenPromises(report), ...report },
        drawChaosReport(report, palette),
      ),
  }
}

/** Describes which optional features the run includes, omits or had to skip. */
function surroundings({ extras: here, leftOut }: ChosenExtras, regions: readonly Region[]): string[] {
  const words = (list: readonly Extra[]): string => list.map((extra) => extraInWords[extra]).join(', ')
  const others = extras.filter(
    (extra) => !here.includes(extra) && leftOut.every((each) => each.extra !== extra),
  )
  return [
    ...(here.length > 0 ? [`  with ${words(here)}`] : []),
    ...(others.length > 0 ? [`  without ${words(others)}`] : []),
    ...leftOut.map(({ extra, why }) => `  ${extraInWords[extra]} skipped: ${why}`),
    ...(regions.length > 0 ? [`  regions: ${regionsInWords(regions)}`] : []),
  ]
}

const silenceWords = (ms: number | undefined) => (ms === undefined ? '-' : `${Math.round(ms)} ms`)
