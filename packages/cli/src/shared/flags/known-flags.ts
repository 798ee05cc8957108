/** Lists a command's flags in the form that `rewriteArgv` needs. */
import type { Command } from '@oclif/core/command'
import { optionOf } from './flags-from.js'
import type { KnownFlag, KnownFlags } from './argv-rewriting.js'

/** Collects flag names and aliases, including `no-x` for negatable flags. */
export function knownFlagsOf(command: Pick<Command.Class, 'flags'>): KnownFlags {
  const known = new Map<string, KnownFlag>()
  for (const [name, flag] of Object.entries(command.flags ?? {})) {
    const takesValue = flag.type === 'option'
    const choices = takesValue && flag.options !== undefined ? { choices: flag.options } : {}
    for (const word of [name, ...(flag.aliases ?? [])]) known.set(word, { takesValue, ...choices })
    if (flag.type === 'boolean' && flag.allowNo) known.set(`no-${name}`, { takesValue: false })
  }
  return known
}

/** Names of the flags that are written with one dash. */
export function singleDashFlagsOf(command: Pick<Command.Class, 'flags'>): string[] {
  const flags = Object.entries(command.flags ?? {})
  return flags.filter(([, flag]) => optionOf(flag)?.singleDash === true).map(([name]) => name)
}

/**
 * Selects the arguments that set these flags, to forward them to a child process.
 * @param argv arguments in which each flag is already joined with its value (see `argv-rewriting.ts`)
 */
export function argumentsForFlags(flags: KnownFlags, argv: readonly string[]): string[] {
  return argv.filter((word) => {
    const name = /^--([\w-]+)(?:=|$)/.exec(word)?.[1]
    return name !== undefined && flags.has(name)
  })
}
