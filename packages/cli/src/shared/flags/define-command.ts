/** Builds an oclif command from its help text, its options and a function of their values. */
import { defineOptions, text, type Options, type Settings } from '@jwp/protocol/options'
import { Command } from '@oclif/core/command'
import type { InferredArgs, InferredFlags } from '@oclif/core/interfaces'
import type { ContextUse } from '../context/active-context.js'
import { flagsFrom, settingsOf, type FlagValues } from './flags-from.js'

export interface CommandSyntax<Defined, Args> {
  readonly summary: string
  /** Single line breaks are ignored: oclif wraps the text to the terminal's width. */
  readonly description: string
  readonly usage: string
  /** Example command lines, keyed by description. */
  readonly examples: Readonly<Record<string, string>>
  readonly args?: Args
  /** If false, the command accepts more arguments than `args` names. */
  readonly strict?: boolean
  /** If true, the command also accepts unknown flags, and reads them from `command.argv`. */
  readonly passesOnFlags?: boolean
  readonly options?: Defined
}

interface Definition<Defined extends Options, Args, Flags> extends CommandSyntax<Defined, Args> {
  /** Flags beside those of `options`, which `run` reads itself. */
  readonly flags?: Flags
  /** Which flags the command takes from a saved context. Absent: it has no --context. */
  readonly context?: ContextUse
  run(
    settings: Settings<Defined> & InferredArgs<Args>,
    parsed: { flags: InferredFlags<Flags> & FlagValues<Defined>; argv: string[]; command: Command },
  ): Promise<void>
}

const contextOption = defineOptions({
  context: {
    flag: 'context',
    kind: text('<name>'),
    env: 'JWP_CONTEXT',
    otherwise: 'the one that "jwp context use" has selected',
    help: 'Take the address and credentials from this saved context',
  },
})

export function defineCommand<
  const Defined extends Options = Record<never, never>,
  Args = unknown,
  Flags = unknown,
>(definition: Definition<Defined, Args, Flags>): Command.Class {
  const options: Options = definition.options ?? {}
  const { context } = definition
  const known = {
    ...flagsFrom(options),
    ...(context && flagsFrom(contextOption)),
    ...(definition.flags as object),
  }
  return class extends Command {
    static override summary = definition.summary
    static override description = definition.description.replace(/([^\n])\n(?!\n)/g, '$1 ')
    static override usage = definition.usage
    static override examples = Object.entries(definition.examples).map(([description, command]) => ({
      description,
      command,
    }))
    static override args = definition.args ?? {}
    static override strict = definition.strict ?? true
    static '--' = definition.passesOnFlags !== true
    static override flags = known

    async run(): Promise<void> {
      if (context !== undefined) {
        const { withContext } = await import('../context/active-context.js')
        this.argv = withContext(this.argv, context, Object.keys(known))
      }
      const { args, flags, argv } = await this.parse()
      const settings = { ...settingsOf(options, flags), ...args }
      await definition.run(settings as never, {
        flags: flags as never,
        argv: argv as string[],
        command: this,
      })
    }
  }
}
