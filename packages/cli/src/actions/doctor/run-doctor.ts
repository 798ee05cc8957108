/** `jwp doctor`: one screen that says what is wrong, and what to do. */
import { visibleText } from '@jwp/protocol'
import { exitCodes } from '../../shared/failure/exit-codes.js'
import { paletteFor } from '../../shared/terminal/palette.js'
import { counted } from '../../shared/terminal/readable-numbers.js'
import { openClusterView } from '../tree/cluster-view.js'
import { findingsIn } from './findings.js'
import { printJson } from '../../shared/terminal/print.js'
import type { doctorOptions, WalkSettings } from '../tree/tree-options.js'

/** @throws CliFailure when no server can be asked */
export async function runDoctor(settings: WalkSettings<typeof doctorOptions>): Promise<void> {
  const { first: view, close } = await openClusterView(settings)
  close()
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
