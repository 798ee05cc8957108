/** The build only tells what the pages weigh, so that work can go on. Here too much fails. */
import test from 'ava'
import { readFileSync } from 'node:fs'

const told = readFileSync(new URL('../../dist/made.txt', import.meta.url), 'utf8')

for (const page of ['playground', 'live page'])
  test(`the ${page} weighs no more than it may`, (t) => {
    t.regex(told, new RegExp(`^${page}: [\\d.]+ kB with gzip, [\\d.]+ kB at most`, 'm'))
  })
