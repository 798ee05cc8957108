/** Selects the arguments that set certain flags, to forward them to a child process. */
import type { KnownFlags } from './argv-rewriting.js'

/** @param argv arguments in which each flag is already joined with its value (see `argv-rewriting.ts`) */
export function wordsThatSet(flags: KnownFlags, argv: readonly string[]): string[] {
  return argv.filter((word) => {
    const name = /^--([\w-]+)(?:=|$)/.exec(word)?.[1]
    return name !== undefined && flags.has(name)
  })
}
