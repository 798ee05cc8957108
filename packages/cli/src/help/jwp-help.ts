/**
 * How `--help` looks: flags in groups and in our order, their texts in one column for the whole command. A label that is
 * too long for its column stands on a line of its own.
 */
import { defaultServerPort } from '@jwp/protocol/options'
import { CommandHelp, Help } from '@oclif/core/help'
import type { Command } from '@oclif/core/command'
import stringWidth from 'string-width'
import { commandGroups } from '../command-table.js'

/** Longer labels get their own line, so that they do not narrow the description column. */
const widestColumn = 24
const gap = 2
/** A no-break space keeps "default:" and "env:" on the same line as their values. */
const unbreakable = '\u00a0'

class JwpCommandHelp extends CommandHelp {
  /** Omits the summary, which is already the first line of the help. */
  override description(): string | undefined {
    const { description } = this.command
    return description === undefined ? undefined : this.wrap(description)
  }

  /** Drops oclif's `env` note, because each flag's summary already names its variable. */
  override flags(flags: Command.Flag.Any[]): [string, string | undefined][] | undefined {
    return super.flags(flags.map(({ env: _, ...flag }) => flag as Command.Flag.Any))
  }

  /** Puts each example directly below its description, and adds a `$` prompt where oclif omits it. */
  override examples(examples: Command.Example[] | string | undefined): string | undefined {
    return super
      .examples(examples)
      ?.replace(/\n\n(?= )/g, '\n')
      .replace(/^ {2}(?=[^ $])/gm, '  $ ')
  }

  override renderList(
    input: (string | undefined)[][],
    { indentation }: { readonly indentation: number },
  ): string {
    const column = this.#column()
    return input
      .map(([label = '', text = '']) => {
        const shown = label.trimEnd()
        const kept = text.trim().replace(/\b(default|env): /g, `$1:${unbreakable}`)
        const lines = this.wrap(kept, indentation + column + gap)
          .replaceAll(unbreakable, ' ')
          .split('\n')
        const indented = lines.map((line) => `${' '.repeat(column + gap)}${line.trim()}`).join('\n')
        return stringWidth(shown) > column
          ? `${shown}\n${indented}`
          : `${shown}${indented.slice(stringWidth(shown))}`
      })
      .join('\n')
  }

  #column(): number {
    const widths = Object.values(this.command.flags).map((flag) =>
      stringWidth(this.flagHelpLabel(flag).trim()),
    )
    return Math.max(0, ...widths.filter((width) => width <= widestColumn))
  }
}

/** The first commands for new users. */
const firstSteps = [
  ['jwp up', 'start a local cluster'],
  [`jwp client -rp ${defaultServerPort}`, 'connect from another terminal'],
  ['jwp server --help', 'show help for a command'],
]

export default class JwpHelp extends Help {
  protected override CommandHelpClass = JwpCommandHelp

  /** One section per group, with all summaries in one column. */
  protected override formatCommands(commands: Command.Loadable[]): string {
    const width = Math.max(...commands.map(({ id }) => id.length))
    return Object.entries(commandGroups)
      .map(([title, group]) => {
        const rows = Object.entries(group).map(([id, { summary }]) => [id.padEnd(width), summary])
        return this.section(title, this.renderList(rows, { indentation: 2 }))
      })
      .join('\n\n')
  }

  override formatRoot(): string {
    const width = Math.max(...firstSteps.map(([typed = '']) => typed.length))
    const lines = firstSteps.map(([typed = '', why]) => `$ ${typed.padEnd(width)}  ${why}`)
    return [super.formatRoot(), this.section('EXAMPLES', lines.join('\n'))].join('\n\n')
  }
}
