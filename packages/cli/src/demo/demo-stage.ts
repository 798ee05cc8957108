/** What the demo prints. */
import { drawNetwork } from '../tree/draw-network.js'
import type { NetworkView } from '@jwp/server'
import { drawReport, isSuccess, type DemoReport, type KillReport } from './demo-report.js'
import { openStage, type Stage } from './stage.js'

export interface DemoStage extends Stage {
  killed(report: KillReport): void
  /** Prints the tree permanently, above the live display. */
  picture(view: NetworkView): void
  report(report: DemoReport): void
}

/** Often enough to see a tree heal, rarely enough not to disturb what is measured. */
const redrawEveryMs = 100

export async function openDemoStage(json: boolean): Promise<DemoStage> {
  const stage = await openStage(json, 4, redrawEveryMs)
  const { palette, say, write } = stage
  return {
    ...stage,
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
      for (const line of drawNetwork(view, palette)) write(`        ${line}`)
      write('')
    },
    report: (report) => stage.finish({ ok: isSuccess(report), ...report }, drawReport(report, palette)),
  }
}
