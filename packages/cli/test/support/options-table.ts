/** The options of all commands as Markdown, for docs/reference/cli.md. */
import { defaultInWords, flagName, helpInWords, rangeInWords, type Option } from '@jwp/protocol/options'
import { COMMANDS } from '#dist/command-table.js'
import { optionOf } from '#dist/shared/flags/flags-from.js'

/** The commands with the most options come first; the others follow in the order of `jwp --help`. */
const commands = [...new Set(['server', 'clock', 'up', ...Object.keys(COMMANDS)])].filter(
  (command) => Object.keys(COMMANDS[command]!.flags).length > 0,
)

const optionsOf = (command: string): Option[] =>
  Object.values(COMMANDS[command]!.flags).flatMap((flag) => optionOf(flag) ?? [])

/** Options that many commands take together. Each set is listed once, and then only named. */
const sets = [
  {
    name: 'client',
    command: 'client',
    flags: [
      'rp',
      'rh',
      'u',
      's',
      'secret-file',
      'token',
      'token-file',
      'device',
      'tls',
      'tls-ca',
      'tls-cert',
      'tls-key',
      'context',
    ],
  },
  {
    name: 'operator',
    command: 'dashboard',
    flags: ['rh', 'operator-token', 'operator-token-file', 'tls', 'tls-ca', 'tls-cert', 'tls-key', 'context'],
  },
].map(({ name, command, flags }) => ({
  name,
  command,
  options: optionsOf(command).filter(({ flag }) => flags.includes(flag)),
}))

const mustMatch = '; must match on all servers'

/** Renders all tables. An option already described under an earlier command is only named. */
export function optionsTable(): string {
  const explained = new Map<string, string>()
  const sections = commands.map((command) => {
    const options = optionsOf(command)
    const fresh = options.filter((option) => !explained.has(row(option)))
    const shared = options.filter((option) => explained.has(row(option)))
    for (const option of fresh) explained.set(row(option), command)
    const tables = [...grouped(fresh, ({ group }) => group)].map(([group, ofGroup]) =>
      [...(group === undefined ? [] : [`**${capitalized(group)}**`, '']), ...rows(ofGroup)].join('\n'),
    )
    return [`### jwp ${command}`, ...tables, ...sharedWords(shared, explained)].join('\n\n')
  })
  const legend = sets.map(
    ({ name, command, options }) => `The **${name} flags** are these of \`${command}\`: ${namesOf(options)}.`,
  )
  return [wrapped(['Flags marked † must match on all servers.', ...legend].join(' ')), ...sections].join(
    '\n\n',
  )
}

const rows = (options: readonly Option[]): string[] => [
  '| Flag | Default | Description |',
  '|---|---|---|',
  ...options.map(row),
]

const row = (option: Option): string => `| ${cells(option).map(escaped).join(' | ')} |`

function cells(option: Option): string[] {
  const { kind, char, env, negatable, required } = option
  const name = negatable ? `--[no-]${option.flag}` : flagName(option)
  const value = kind.placeholder === undefined ? '' : `=${kind.placeholder}`
  const range = kind.unit === undefined ? undefined : rangeInWords(option)
  const spellings = [char === undefined ? undefined : `-${char}`, name + value, env]
  return [
    spellings.flatMap((spelling) => (spelling === undefined ? [] : `\`${spelling}\``)).join(', '),
    `${required ? 'required' : defaultInWords(option)}${range === undefined ? '' : ` (${range})`}`,
    helpInWords(option).replace(`${mustMatch}.`, '.†').replaceAll('<', '&lt;'),
  ]
}

function sharedWords(shared: readonly Option[], explained: ReadonlyMap<string, string>): string[] {
  const set = sets.find(({ options }) => options.every((option) => shared.map(row).includes(row(option))))
  const rest = shared.filter((option) => set?.options.map(row).includes(row(option)) !== true)
  const sentences = [...grouped(rest, (option) => explained.get(row(option))!)].map(
    ([command, options]) => `As for \`${command}\`: ${namesOf(options)}.`,
  )
  if (set !== undefined) sentences.unshift(`The ${set.name} flags.`)
  return sentences.length === 0 ? [] : [wrapped(sentences.join(' '))]
}

const namesOf = (options: readonly Option[]): string =>
  options.map((option) => `\`${flagName(option)}\``).join(', ')

const longestLine = 119

const wrapped = (text: string): string =>
  text.replace(new RegExp(`(.{1,${longestLine}})(?: |$)`, 'g'), '$1\n').trimEnd()

const escaped = (text: string): string => text.replaceAll('|', '\\|')

const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)

/** Groups items by key, in order of first appearance. */
function grouped<Item, Key>(items: readonly Item[], keyOf: (item: Item) => Key): Map<Key, Item[]> {
  const groups = new Map<Key, Item[]>()
  for (const item of items) groups.set(keyOf(item), [...(groups.get(keyOf(item)) ?? []), item])
  return groups
}
