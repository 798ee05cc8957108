/** Spell-checks the documentation. */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import path from 'node:path'
import { gunzipSync } from 'node:zlib'
import { decodeTrie } from 'cspell-trie-lib'
import { proseOf } from './markdown.js'
import { root, type SourceFile } from './source-files.js'

/** The dictionary is next to the package's cspell configuration file. */
const dictionary = path.join(
  path.dirname(createRequire(import.meta.url).resolve('@cspell/dict-en-gb')),
  'en_GB.trie.gz',
)

/** Reads the project's word list: one word per line, sorted, and capitalised only if it always is. */
export function readWords(): string[] {
  return readFileSync(path.join(root, 'test/tidy/words.txt'), 'utf8').trimEnd().split('\n')
}

export type Speller = (word: string) => boolean

export function startSpeller(ours: readonly string[]): Speller {
  const english = decodeTrie(gunzipSync(readFileSync(dictionary)))
  const added = new Set(ours)
  return (word) => [word, word.toLowerCase()].some((form) => added.has(form) || english.has(form))
}

/** Matches code, HTML markup and link targets. */
const noText = /(`+)[^`][^]*?\1|<!--[^]*?-->|\S*<\/?[a-z][^>]*>\S*|\S*&\w+;\S*|\]\([^)]*\)/g
/** Matches file names, flags, words with digits, and upper-case names such as LOGIN or TLS. */
const noWord = /\S*\w[/.:_@]\w\S*|(?<!\S)[~/]\S+|(?<!\w)--?\w[\w-]*|\w*\d\w*|(?<![\w-])[A-Z]{2,}s?(?![\w'])/g

/** Lists unknown words as `file:line: word`. */
export function misspellings(files: readonly SourceFile[], isKnown: Speller): string[] {
  return files.flatMap(({ path: file, text }) => {
    const lines = text.split('\n').fill('')
    for (const line of proseOf(text)) lines[line.number - 1] = line.text
    const blank = (code: string): string => code.replaceAll(/[^\n]/g, ' ')
    const prose = lines.join('\n').replaceAll(noText, blank).replaceAll(noWord, blank)
    return prose.split('\n').flatMap((line, k) =>
      [...line.matchAll(/\p{L}+(?:['’]\p{L}+)*/gu)]
        .map(([word]) => word.replace('’', "'").replace(/'s$/, ''))
        .filter((word) => !isKnown(word))
        .map((word) => `${file}:${k + 1}: ${word}`),
    )
  })
}

/** Extracts the prose of the manual page, which contains all `--help` texts. Line numbers are preserved. */
export function sentencesOfManual(roff: string): string {
  return roff
    .replaceAll(/^\.nf$[^]*?^\.fi$/gm, (command) => command.replaceAll(/[^\n]/g, ''))
    .replaceAll(/^\..*$/gm, '')
    .replaceAll(/\\&/g, '')
    .replaceAll('\\-', '-')
}
