/** What the demo prints. */
import { drawCluster } from '../tree/draw-cluster.js'
import type { NetworkView } from '@jwp/server/internal'
import { drawReport, isSuccess, type DemoReport, type KillReport } from './demo-report.js'
import { openReporter, type Reporter } from './reporter.js'

export interface DemoReporter extends Reporter {
  killed(report: KillReport): void
  /** Prints the tree permanently, above the live display. */
  picture(view: NetworkView): void
  report(report: DemoReport): void
}

/** Often enough to see a tree heal, rarely enough not to disturb what is measured. */
const redrawEveryMs = 100

export async function openDemoReporter(json: boolean): Promise<DemoReporter> {
  const reporter = await openReporter(json, 4, redrawEveryMs)
  const { palette, say, write } = reporter
  return {
    ...reporter,
    killed(report) {
      const whole = report.wholeAfterMs
      say(
        whole === undefined
          ? palette('yellow', 'the tree has not healed yet')
          : `tree healed after ${Math.round(whole)} ms; longest delivery gap elsewhere ${Math.round(report.longestSilenceMs)} ms`,
      )
    },
    picture(view) {
      write('')
      for (const line of drawCluster(view, palette)) write(`        ${line}`)
      write('')
    },
    report: (report) => reporter.finish({ ok: isSuccess(report), ...report }, drawReport(report, palette)),
  }
}
