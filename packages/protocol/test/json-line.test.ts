/** A server's command is a single line for every kind of line reader. */
import { nameForOneLine } from '@jwp/protocol'
import test from 'ava'
import * as fc from 'fast-check'

test('an encoded name parses back unchanged and contains no line break', async (t) => {
  const character = fc.constantFrom(
    'a',
    '"',
    '\\',
    '/',
    '~',
    ' ',
    '\n',
    '\u007f',
    '\u0085',
    '\u2028',
    '\ud800',
    'é',
    '😀',
  )
  await fc.assert(
    fc.property(fc.string({ unit: character }), (name) => {
      const text = nameForOneLine(name)
      t.is(JSON.parse(text), name)
      t.notRegex(text, /[\n\u0085\u2028\u2029]/)
      if (!/[\u0085\u2028\u2029]/.test(name)) t.is(text, JSON.stringify(name))
    }),
  )
})
