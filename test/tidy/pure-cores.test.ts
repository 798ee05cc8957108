import test from 'ava'
import { impuritiesIn } from './support/impurities.js'
import { isPure, readPackages } from './support/source-files.js'

test('cores use no clocks, randomness, timers or I/O', (t) => {
  const cores = readPackages()
    .flatMap((pkg) => pkg.sources)
    .filter((file) => isPure(file.path))
  t.true(cores.length > 0)
  t.deepEqual(cores.flatMap(impuritiesIn), [])
})

const impure = [
  'Date.now()',
  'new Date()',
  'new Date(nowMs).toISOString()',
  'Date()',
  'Math.random()',
  'setTimeout(f, 1)',
  'setInterval(f, 1)',
  'setImmediate(f)',
  'process.exit()',
  'const { env } = process',
  'Buffer.from(x)',
  'globalThis.setTimeout(f)',
  `import net from 'node:net'`,
  `const fs = await import('node:fs')`,
]

for (const text of impure) {
  test(`a core must not contain: ${text}`, (t) => {
    t.deepEqual(
      impuritiesIn({ path: 'core.ts', text: `\n${text}` }).map((place) => place.split(' ')[0]),
      ['core.ts:2'],
    )
  })
}

test('banned names are allowed in comments, strings and member names', (t) => {
  const text = `
    // process the input; no setTimeout here
    interface Machine { process(): void }
    machine.process({ process: 'Date.now()' })
  `
  t.deepEqual(impuritiesIn({ path: 'core.ts', text }), [])
})
