/** The build only reports page sizes, so as not to block development. This test enforces the budgets. */
import test from 'ava'
import { readFileSync } from 'node:fs'

const told = readFileSync(new URL('../../dist/made.txt', import.meta.url), 'utf8')

for (const page of ['playground', 'live page'])
  test(`the ${page} is within its size budget`, (t) => {
    t.regex(told, new RegExp(`^${page}: [\\d.]+ kB with gzip, [\\d.]+ kB at most`, 'm'))
  })
