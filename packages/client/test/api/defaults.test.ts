/** Checks the defaults that the README documents. */
import { readFile } from 'node:fs/promises'
import test from 'ava'
import { connectDefaults } from '@jwp/client'

const formatDefault = (value: unknown): string => {
  if (typeof value === 'string') return `'${value}'`
  if (typeof value !== 'number') return String(value)
  return value % 1_048_576 === 0 ? `${value / 1_048_576} MiB` : value.toLocaleString('en')
}

test("the README's table of options matches the defaults", async (t) => {
  const readme = await readFile(new URL('../../../README.md', import.meta.url), 'utf8')
  const rows = readme
    .split('\n')
    .filter((line) => line.startsWith('| `'))
    .map((line) => line.split('|').map((cell) => cell.replaceAll('`', '').trim()))
  for (const [option, value] of Object.entries(connectDefaults)) {
    const row = rows.find(([, names]) => names?.split(', ').includes(option))
    const index = row?.[1]?.split(', ').indexOf(option) ?? -1
    // A row with two options lists both defaults, or only the first option's.
    const documented = row?.[2]?.split(/, (?=\D)|(?<=\d), /)[index]
    t.is(documented, formatDefault(value), option)
  }
})
