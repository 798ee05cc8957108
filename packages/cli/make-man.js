/** Generates the `man jwp` page from the command definitions. Part of `npm run build`. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { defaultInWords, flagName, helpInWords } from '@jwp/protocol/options'
import { COMMANDS } from './dist/command-table.js'
import { optionOf } from './dist/shared/flags/flags-from.js'

const folder = fileURLToPath(new URL('dist/man/', import.meta.url))

/** Escapes text for troff, which treats a leading dot or quote as a request and may break words at a dash. */
const escaped = (text) =>
  text
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replace(/^(?=[.'])/gm, '\\&')

const paragraphs = (text) =>
  text
    .trim()
    .split(/\n{2,}/)
    .map((part) => `.PP\n${escaped(part.replaceAll('\n', ' '))}`)

function flagLines(flag) {
  const option = optionOf(flag)
  if (option === undefined) return []
  const { kind, required, env } = option
  const value = kind.placeholder === undefined ? '' : `=${kind.placeholder}`
  const more = [
    required ? 'required' : `default: ${defaultInWords(option)}`,
    ...(env === undefined ? [] : [`environment: ${env}`]),
  ]
  return [
    '.TP',
    `.B ${escaped(`${flagName(option)}${value}`)}`,
    escaped(`${helpInWords(option)} (${more.join('; ')})`),
  ]
}

function commandLines([name, { summary, description, usage, flags, examples = [] }]) {
  return [
    `.SS jwp ${name}`,
    escaped(summary),
    '.PP',
    `.B ${escaped(`jwp ${usage}`)}`,
    ...paragraphs(description),
    ...Object.values(flags).flatMap(flagLines),
    ...examples.flatMap(({ description: what, command }) => [
      '.PP',
      `${escaped(what)}:`,
      '.PP',
      '.RS',
      '.nf',
      escaped(command),
      '.fi',
      '.RE',
    ]),
  ]
}

const page = [
  '.TH JWP 1 "" "jwp" "User Commands"',
  '.SH NAME',
  'jwp \\- a network of servers that broadcasts activities between clients',
  '.SH SYNOPSIS',
  '.B jwp',
  '.I command',
  '[flags]',
  '.SH DESCRIPTION',
  escaped(
    'JWP is a clustered pub/sub broker whose servers form a self-healing tree. Clients receive messages in one order, without loss or duplicates, under the conditions in docs/reference/guarantees.md.',
  ),
  '.SH COMMANDS',
  ...Object.entries(COMMANDS).flatMap(commandLines),
]
mkdirSync(folder, { recursive: true })
writeFileSync(`${folder}jwp.1`, `${page.join('\n')}\n`)
