/** `jwp sim`: runs the deterministic simulator over a range of seeds, and shows progress. */
import { writeFileSync } from 'node:fs'
import { runSimulation, type FaultMix } from '@jwp/simulator'
import { exitCodes } from '../../shared/failure/exit-codes.js'
import { endRequests } from '../../shared/run/end-request.js'
import { openLiveRegion } from '../../shared/terminal/live-region.js'
import { paletteFor } from '../../shared/terminal/palette.js'
import { grouped } from '../../shared/terminal/readable-numbers.js'

export interface SimSettings {
  readonly firstSeed: number
  readonly seeds: number
  readonly faults: FaultMix
  readonly trace: boolean
  readonly shrink: boolean
  readonly json: boolean
}

/** The first Ctrl-C stops early, and reports on the seeds run so far. */
export async function runSim(settings: SimSettings): Promise<void> {
  const requests = endRequests()
  // Progress goes to stderr, so that a trace or a report can be piped on.
  const progress = await openLiveRegion(process.stderr)
  const palette = paletteFor(process.stderr, process.env)
  const isShown = progress.isLive && settings.seeds > 1
  let shownMs = 0
  const outcome = await runSimulation({
    ...settings,
    signal: requests.signal,
    ...(settings.shrink && !settings.json && { keepTranscript }),
    ...(isShown && { write: (line: string) => progress.say(line, process.stdout) }),
    onProgress({ done, of, failed }) {
      if (!isShown || performance.now() - shownMs < progressEveryMs) return
      shownMs = performance.now()
      const broken = failed > 0 ? palette('red', ` · ${grouped(failed)} with violations`) : ''
      progress.show([`${palette('dim', `run ${grouped(done)} of ${grouped(of)}`)}${broken}`])
    },
  })
  progress.end('clear')
  requests.ignore()
  process.exitCode = outcome.exitCode === 0 ? exitCodes.ok : exitCodes.failed
}

const progressEveryMs = 200

/** Writes the trace of a minimised run to the working directory. */
function keepTranscript(seed: number, lines: readonly string[]): void {
  const file = `jwp-sim-${seed}.txt`
  writeFileSync(file, `${lines.join('\n')}\n`)
  process.stderr.write(`trace written to ${file}\n`)
}
