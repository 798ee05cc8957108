import test from 'ava'
import { pageBound, policyAge, policyBytes } from '#dist/shared/options/history-kinds.js'
import { moment } from '#dist/shared/options/moment-kind.js'

process.env['TZ'] = 'Asia/Tokyo'

test('a retention limit with an ambiguous unit is rejected', (t) => {
  t.is(policyAge.read('30d'), 2_592_000_000)
  for (const age of ['30', '3600', '1.5', '1m', '-1d', ''])
    t.throws(() => policyAge.read(age), { message: /with a unit/ }, age)
  t.deepEqual(['1.5GiB', '1048576'].map(policyBytes.read), [1_610_612_736, 1_048_576])
  for (const bytes of ['2', '500', '2500.000'])
    t.throws(() => policyBytes.read(bytes), { message: /with a unit/ }, bytes)
})

test('a history page bound is a cursor, a valid date or an age with a unit', (t) => {
  t.is(pageBound.read('c1a.2b-3c\r'), 'c1a.2b-3c')
  for (const text of ['2024-01-02', '2024-01-02 00:00', '2024-01-01T15:00+0000', '2024-01-01 16:00:00,0+01'])
    t.is(pageBound.read(text), Date.UTC(2024, 0, 1, 15), text)
  t.true(Math.abs(Date.now() - 3_600_000 - Number(pageBound.read('1h'))) < 60_000)
  for (const text of ['2024', '1704121200000', '2024-02-30', '2024-01-02T25:00', '02/01/2024', 'c1a'])
    t.throws(() => pageBound.read(text), { message: /expected a cursor/ }, text)
})

test("a time argument may be a compact date or an age in words, and a history page's bound may be in the future", (t) => {
  const dayMs = 86_400_000
  for (const kind of [moment, pageBound]) {
    t.is(kind.read('20240102'), Date.UTC(2024, 0, 1, 15))
    for (const [text, days] of Object.entries({ '30 days': 30, '1w': 7, '2 weeks ago': 14 }))
      t.true(Math.abs(Date.now() - days * dayMs - Number(kind.read(text))) < 60_000, text)
    for (const text of ['20240230', '1704121200', '1704121200000', '2024-02-30', '3 months'])
      t.throws(() => kind.read(text), { message: /expected a/ }, text)
  }
  t.is(pageBound.read('2999-01-01T00:00Z'), Date.UTC(2999, 0, 1))
  t.throws(() => moment.read('2999-01-01T00:00Z'), { message: /in the future/ })
})
