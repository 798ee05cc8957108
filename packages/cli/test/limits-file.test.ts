/** `--limits-file`, as people write and save it. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { readLimits, type Limits } from '#dist/shared/reload/limits-file.js'

const folder = mkdtempSync(join(tmpdir(), 'jwp-limits-'))
test.after.always(() => rmSync(folder, { recursive: true }))

function read(content: string | Buffer): Limits {
  writeFileSync(join(folder, 'limits'), content)
  return readLimits(join(folder, 'limits'))
}

test('a limits file is read in every encoding, line ending and usual spelling', (t) => {
  const text = '# limits\nmax-rate=100 # each\nretention-age=1h\n'
  for (const content of [
    text,
    `\ufeff${text.replaceAll('\n', '\r\n')}\x1a`,
    text.replaceAll('\n', '\r'),
    Buffer.from(`\ufeff${text}`, 'utf16le'),
    '--max-rate 100\n  retention-age = 1 h',
    'Max-Rate: 100\nretention-age\t"1H"',
  ])
    t.deepEqual(read(content), { maxRate: 100, retentionMs: 3_600_000 })
  t.deepEqual(read('max-rate=Unlimited'), { maxRate: undefined })
})

test('a mistake in a limits file names its line, and a wrong file names the limit', (t) => {
  for (const [content, message] of [
    ['\nmax-rate=', /line 2: max-rate requires a value/],
    ['max-rate=$RATE', /line 1: max-rate: expected a whole number/],
    ['max-rate=1\u00a0000', /line 1: .*this line has a non-breaking space \(U\+00A0\) in column 11$/],
    [`max-rate${' '.repeat(900_000)}a\u2028b`, /line 1: max-rate: expected/],
    ['x'.repeat(900_000), /line 1: unknown limit "x{59}…: expected/],
    ['max-rate=1\n'.repeat(50_000), /more than 20000 lines/],
    ['#'.repeat(1_048_577), /larger than 1 MiB/],
  ] as const)
    t.throws(() => read(content), { message })
})
