/** Scripts that let a shell complete `jwp`'s commands, flags and the values that some flags choose from. */
import type { Command } from '@oclif/core/command'

/** Command descriptions in oclif's format. */
type Commands = readonly Pick<Command.Loadable, 'id' | 'summary' | 'flags' | 'args'>[]

interface Completed {
  /** The flag's name, including leading dashes. */
  readonly flag: string
  readonly summary: string
  readonly takesValue: boolean
  readonly choices: readonly string[]
}

export const shells = {
  bash: bashScript,
  /** zsh can run bash completion scripts once its own completion system is initialised. */
  zsh: (commands: Commands) =>
    `whence compdef >/dev/null || { autoload -U compinit && compinit -i; }\nautoload -U +X bashcompinit && bashcompinit\n${bashScript(commands)}`,
  fish: fishScript,
} satisfies Record<string, (commands: Commands) => string>

/** Nothing that is offered needs quotes: names of commands, flags and choices are plain words. */
function bashScript(commands: Commands): string {
  const cases = commands.map(({ id: name, ...command }) => {
    const flags = flagsOf(command)
    const choices = flags
      .filter((each) => each.choices.length > 0)
      .map((each) => `      ${name}:${each.flag}) words="${each.choices.join(' ')}" ;;`)
    for (const { after, words } of wordsOf(name, command))
      choices.push(
        `      ${after.map((word) => `${name}:${word}`).join('|')}) [[ $current == -* ]] || words="${words.join(' ')}" ;;`,
      )
    return { flags: `      ${name}) words="${flags.map(({ flag }) => flag).join(' ')}" ;;`, choices }
  })
  return `_jwp() {
  local current="\${COMP_WORDS[COMP_CWORD]}" before="\${COMP_WORDS[COMP_CWORD - 1]}" words=""
  COMPREPLY=()
  if [ "$COMP_CWORD" -eq 1 ]; then
    words="${commands.map(({ id }) => id).join(' ')}"
  else
    case "\${COMP_WORDS[1]}:$before" in
${cases.flatMap(({ choices }) => choices).join('\n')}
    esac
    if [ -z "$words" ]; then
      case "$current" in -*) ;; *) return ;; esac
      case "\${COMP_WORDS[1]}" in
${cases.map(({ flags }) => flags).join('\n')}
      esac
    fi
  fi
  COMPREPLY=($(compgen -W "$words" -- "$current"))
}
complete -o default -F _jwp jwp
`
}

function fishScript(commands: Commands): string {
  const lines = commands.flatMap(({ id: name, ...command }) => [
    `complete -c jwp -n __fish_use_subcommand -f -a ${name} -d ${quoted(command.summary ?? '')}`,
    ...wordsOf(name, command).map(
      ({ after, words }) =>
        `complete -c jwp -n '__fish_seen_subcommand_from ${name}; and __fish_prev_arg_in ${after.join(' ')}' -f -a ${quoted(words.join(' '))}`,
    ),
    ...flagsOf(command).map(({ flag, summary, takesValue, choices }) => {
      const how = flag.startsWith('--') ? `-l ${flag.slice(2)}` : `-o ${flag.slice(1)}`
      const value = choices.length > 0 ? ` -x -a ${quoted(choices.join(' '))}` : takesValue ? ' -r' : ''
      return `complete -c jwp -n '__fish_seen_subcommand_from ${name}' ${how}${value} -d ${quoted(summary)}`
    }),
  ])
  return `${lines.join('\n')}\n`
}

const quoted = (text: string): string => `'${text.replaceAll('\\', '\\\\').replaceAll("'", "\\'")}'`

function flagsOf({ flags }: Pick<Command.Loadable, 'flags'>): Completed[] {
  return Object.values(flags ?? {}).map((flag) => ({
    // Single-dash flags have their spelling in `helpLabel`.
    flag: flag.helpLabel ?? `--${flag.name}`,
    summary: (flag.summary ?? '').split(/[:;,.(]/, 1)[0]!.trim(),
    takesValue: flag.type === 'option',
    choices: (flag.type === 'option' && flag.options) || [],
  }))
}

/**
 * Completions for the leading arguments that have fixed choices, taken from `options` or a description like "a, b or
 * c".
 */
function wordsOf(
  name: string,
  { args }: Pick<Command.Loadable, 'args'>,
): { after: readonly string[]; words: readonly string[] }[] {
  const steps = []
  let after: readonly string[] = [name]
  for (const { options, description = '' } of Object.values(args)) {
    const words = options ?? /^(?:[a-z]+, )*[a-z]+ or [a-z]+$/.exec(description)?.[0].split(/, | or /)
    if (words === undefined) break
    steps.push({ after, words })
    after = words
  }
  return steps
}
