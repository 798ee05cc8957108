/** Prints an error and its advice to stderr, with a stack trace only if JWP_DEBUG is set. */
import { visibleLines, visibleText } from '@jwp/protocol'
import { activeContext } from '../context/active-context.js'
import { paletteFor } from '../terminal/palette.js'
import { notifySupervisor } from './supervision.js'
import type { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'

export function printFailure(failure: CliFailure): void {
  const palette = paletteFor(process.stderr, process.env)
  process.stderr.write(`${palette('red', 'error:')} ${visibleText(failure.message)}\n`)
  if (failure.advice !== undefined)
    process.stderr.write(`${palette('cyan', 'try:')} ${visibleText(failure.advice)}\n`)
  const { name, elsewhere } = activeContext() ?? {}
  const note =
    elsewhere === undefined
      ? `the context is ${name}; see "jwp context list"`
      : `${elsewhere} is not the address of the context ${name}, whose other settings still apply; --context local omits them`
  if (
    name !== undefined &&
    (failure.exitCode === exitCodes.unreachable || failure.exitCode === exitCodes.refused)
  )
    process.stderr.write(`note: ${visibleText(note)}\n`)
  if (process.env['JWP_DEBUG']) process.stderr.write(visibleLines(`${stackOf(failure)}\n`))
  notifySupervisor({
    type: 'failed',
    message: failure.message,
    advice: failure.advice,
    exitCode: failure.exitCode,
  })
}

const stackOf = (failure: CliFailure): string =>
  (failure.cause instanceof Error ? failure.cause.stack : failure.stack) ?? ''
