import { readFileSync } from 'node:fs'
import path from 'node:path'
import test from 'ava'
import { readMarkdown } from './support/markdown.js'
import { root } from './support/source-files.js'
import { misspellings, readWords, sentencesOfManual, startSpeller } from './support/spelling.js'

const words = readWords()
const isKnown = startSpeller(words)
const manual = 'packages/cli/dist/man/jwp.1'
const hint = 'add correctly spelled words to test/tidy/words.txt, in sorted order'

test('the documentation uses correct British spelling', (t) => {
  t.deepEqual(misspellings(readMarkdown(), isKnown), [], hint)
})

test('the --help texts use correct British spelling', (t) => {
  const text = sentencesOfManual(readFileSync(path.join(root, manual), 'utf8'))
  t.true(text.includes('Start a local cluster'))
  t.deepEqual(misspellings([{ path: manual, text }], isKnown), [], hint)
})

test("the project's word list is sorted, and has no word that the dictionary has", (t) => {
  t.deepEqual(words, [...new Set(words)].sort())
  const inDictionary = startSpeller([])
  t.deepEqual(
    words.filter((word) => inDictionary(word)),
    [],
  )
})

test('the spelling check reports a misspelling with its line number, and ignores code', (t) => {
  const text = [
    'A sevrer, `sevrer`, and [a sevrer](sevrer.md) of `one',
    'sevrer` or --sevrer SEVRER sevrer/x.',
    '```sh',
    'sevrer',
    '```',
    "The server's colour isn’t a color.",
  ].join('\n')
  t.deepEqual(misspellings([{ path: 'a.md', text }], isKnown), [
    'a.md:1: sevrer',
    'a.md:1: sevrer',
    'a.md:6: color',
  ])
})
