// Import only parts of oclif, because the rest would cost a fifth of a server's start-up time.
import type { Command } from '@oclif/core/command'
import { flush } from '@oclif/core/flush'
import type * as Interfaces from '@oclif/core/interfaces'
import { run } from '@oclif/core/run'
import { settings } from '@oclif/core/settings'
import { createRequire } from 'node:module'
import { extname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { hostNames } from '@jwp/lines/internal'
import { rewriteArgv } from './shared/flags/argv-rewriting.js'
import { knownFlagsOf, singleDashFlagsOf } from './shared/flags/known-flags.js'
import { explainFailure } from './shared/run/explain-failure.js'
import { printFailure } from './shared/run/print-failure.js'
import { guardOutput } from './shared/run/output-guard.js'
import { printWarning } from './shared/terminal/print.js'

/** Runs one `jwp` command line. Failures are printed for people and set the exit code; nothing is thrown. */
export async function main(argv: readonly string[]): Promise<void> {
  // Only compiled code runs, so oclif must not look for TypeScript sources.
  settings.enableAutoTranspile = false
  const [id, ...words] = asFlags(commandFirst(argv))
  const table = await tableFor(id)
  // This must follow loading the commands, which is when oclif adds the listener that the guard replaces.
  guardOutput()
  // Servers and clocks have a log for this.
  if (id !== 'server' && id !== 'clock') hostNames.onSlow(printWarning)
  const command = id !== undefined && Object.hasOwn(table.commands, id) ? table.commands[id] : undefined
  try {
    await run(
      id !== undefined && command ? [id, ...rewriteArgv(words, knownFlagsOf(command))] : asFlags(argv),
      program(table),
    )
    await flush()
  } catch (thrown) {
    const failure = explainFailure(thrown, id, {
      commands: [...Object.keys(table.commands), 'help', 'version'],
      flags: command === undefined ? [] : [...knownFlagsOf(command).keys(), 'help'],
      singleDash: command === undefined ? [] : singleDashFlagsOf(command),
    })
    if (!failure) return
    printFailure(failure)
    process.exitCode = failure.exitCode
  }
}

/** A command table, with the module and export name under which oclif finds it. */
interface Table {
  readonly module: string
  readonly identifier: string
  readonly commands: Readonly<Record<string, Command.Class>>
}

async function tableFor(id: string | undefined): Promise<Table> {
  if (id === 'server' || id === 'clock')
    return { module: 'service-table', identifier: id, commands: (await import('./service-table.js'))[id] }
  const { COMMANDS } = await import('./command-table.js')
  return { module: 'command-table', identifier: 'COMMANDS', commands: COMMANDS }
}

/** Rewrites `jwp --context prod tree`, as users of kubectl and NATS type it, to `jwp tree --context prod`. */
function commandFirst(argv: readonly string[]): readonly string[] {
  const at = argv[0] === '--context' ? 2 : argv[0]?.startsWith('--context=') === true ? 1 : 0
  return at === 0 || argv.length <= at ? argv : [argv[at]!, ...argv.toSpliced(at, 1)]
}

/** Rewrites `jwp help`, `jwp help server` and `jwp version` to the equivalent flags. */
function asFlags(argv: readonly string[]): string[] {
  const [first, second] = argv
  if (first === 'version') return ['--version']
  if (first !== 'help') return [...argv]
  return second === undefined || second.startsWith('-') ? ['--help'] : [second, '--help']
}

/** Points oclif at the commands and help next to this file, so that the bundle never loads `dist` as well. */
function program({ module, identifier }: Table): Interfaces.LoadOptions {
  const about = createRequire(import.meta.url)('../package.json') as Interfaces.PJSON
  const file = (path: string): string => fileURLToPath(new URL(path, import.meta.url))
  const ending = extname(file(''))
  return {
    root: file('..'),
    pjson: {
      ...about,
      oclif: {
        ...about.oclif,
        commands: {
          strategy: 'explicit',
          target: file(`./${module}${ending}`),
          identifier,
        },
        helpClass: file(`./help/jwp-help${ending}`),
      },
    },
  }
}
