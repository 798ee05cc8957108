/** Commands that people copy from README, docs and lab sheets exist, with all their flags. */
import test from 'ava'
import { readFileSync, readdirSync } from 'node:fs'
import { rewriteArgv } from '#dist/argv/argv-rewriting.js'
import { knownFlagsOf } from '#dist/argv/known-flags.js'
import { COMMANDS } from '#dist/command-table.js'

const root = new URL('../../../../', import.meta.url)
const files = ['', 'docs/'].flatMap((folder) =>
  readdirSync(new URL(folder, root), { recursive: folder !== '', encoding: 'utf8' })
    .filter((name) => name.endsWith('.md') && name !== 'CHANGELOG.md')
    .map((name) => folder + name),
)

/** Extracts each `jwp …` command from the shell code blocks, up to a pipe, a comment or the next command. */
function commandsIn(markdown: string): string[][] {
  const blocks = [...markdown.matchAll(/^```sh\n([^]*?)^```$/gm)].map(([, code]) => code!)
  return blocks.flatMap((code) => {
    const plain = code
      .replaceAll(/\\\n/g, ' ')
      .replaceAll(/'[^'\n]*'|"[^"\n]*"/g, 'quoted')
      .replaceAll(/(^|\s)#.*$/gm, '')
    return [...plain.matchAll(/(?:^|[|;&(] *|npx +|=\S* +)jwp +([^|;&<>)\n]*)/gm)].map(([, words]) =>
      words!.trim().split(/ +/),
    )
  })
}

/** Returns why a command line is invalid, or undefined if it is valid. */
function faultOf([name = '', ...words]: readonly string[]): string | undefined {
  if (!Object.hasOwn(COMMANDS, name)) return `there is no "jwp ${name}"`
  const known = knownFlagsOf(COMMANDS[name]!)
  const unknown = rewriteArgv(words, known).find(
    (word) => /^-./.test(word) && !known.has(word.replace(/^--?/, '').replace(/=.*$/s, '')),
  )
  return unknown === undefined ? undefined : `jwp ${name} has no ${unknown}`
}

for (const file of files) {
  const commands = commandsIn(readFileSync(new URL(file, root), 'utf8'))
  if (commands.length > 0)
    test(`jwp knows the ${commands.length} commands of ${file}`, (t) => {
      t.deepEqual(
        commands.flatMap((command) => faultOf(command) ?? []),
        [],
      )
    })
}

test('the check of documented commands covers the lab sheets, and detects unknown commands and flags', (t) => {
  t.true(files.some((file) => /^docs\/course\/1/.test(file)))
  const markdown = "```sh\nA=b npx jwp sub 'x #' -rp 1 --josn >a # jwp b\nls | jwp pubb x\njwp tree &\n```"
  t.deepEqual(commandsIn(markdown).map(faultOf), [
    'jwp sub has no --josn',
    'there is no "jwp pubb"',
    undefined,
  ])
})
