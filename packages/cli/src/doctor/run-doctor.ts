/** `jwp doctor`: one screen that says what is wrong, and what to do. */
import { visibleText } from '@jwp/protocol'
import { asServer } from '@jwp/lines'
import { StatusLines, walkNetwork } from '@jwp/server'
import { exitCodes } from '../failure/exit-codes.js'
import { paletteFor } from '../terminal/palette.js'
import { counted } from '../terminal/readable-numbers.js'
import { failureOf } from '../tree/failure-of.js'
import { startingPoints } from '../tree/starting-points.js'
import { findingsIn } from './findings.js'
import { printJson } from '../terminal/print.js'
import type { doctorOptions, WalkSettings } from '../options/tree-options.js'

/** @throws CliFailure when no server can be asked */
export async function runDoctor(settings: WalkSettings<typeof doctorOptions>): Promise<void> {
  const lines = new StatusLines(settings.tls && asServer(settings.tls))
  const view = await walkNetwork(startingPoints(settings), lines.ask).finally(() => lines.close())
  if (view.servers.length === 0) throw failureOf(view.failures[0])
  const findings = findingsIn(view)
  if (findings.some(({ kind }) => kind === 'wrong')) process.exitCode = exitCodes.failed
  if (settings.json) return printJson({ servers: view.servers.length, findings })
  const palette = paletteFor(process.stdout, process.env)
  for (const { kind, what, next } of findings) {
    const sign = kind === 'wrong' ? palette('red', '✗') : palette('yellow', '!')
    process.stdout.write(`${sign} ${visibleText(what)}\n  ${palette('dim', visibleText(next))}\n`)
  }
  if (findings.length === 0)
    process.stdout.write(
      `${palette('green', '✓')} ${counted(view.servers.length, 'server')}, no problems found\n`,
    )
}
