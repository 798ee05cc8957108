import { Readable } from 'node:stream'
import test from 'ava'
import * as fc from 'fast-check'
import { inputLines } from '#dist/actions/client/input-lines.js'
import { inputMessages } from '#dist/actions/client/input-messages.js'

async function read(input: string | Buffer): Promise<unknown[]> {
  const lines = inputLines(Readable.from([Buffer.from(input)]), new AbortController().signal)
  const found = []
  for await (const each of inputMessages(lines, false))
    found.push('error' in each ? each.error : each.activity)
  return found
}

test('each JSON document is one message, however it is indented and encoded', async (t) => {
  const documents = fc.array(
    fc.tuple(fc.dictionary(fc.string(), fc.jsonValue()), fc.constantFrom('', '  ', '\t')),
  )
  await fc.assert(
    fc.property(
      documents,
      fc.constantFrom('\n', '\r\n'),
      fc.constantFrom('utf8', 'utf16le'),
      async (all, end, encoding) => {
        const texts = all.map(([value, indent]) => JSON.stringify(value, null, indent))
        const file = Buffer.from(`\ufeff${texts.join('\n').replaceAll('\n', end)}`, encoding)
        t.deepEqual(
          await read(file),
          texts.map((text) => JSON.parse(text) as unknown),
        )
      },
    ),
  )
  t.deepEqual(await read('{"list": [\n{"a": 1},\n{"b": "}\\"]"}\n]}'), [{ list: [{ a: 1 }, { b: '}"]' }] }])
})

test('when a JSON document in the input is invalid, none of its nested objects is read as a message', async (t) => {
  for (const input of [
    '[\n{"a": 1}\n]',
    '{\n  "list": [\n    {"a": 1}\n',
    '{\n"list": [\n{"a": 1}\n{"b": 2}\n]\n}',
    '{\n  "x": 1]],\n  "y":\n    {"a": 1}\n}',
    'const x = {\n  y:\n{"a": 1}\n}',
    Buffer.from('{"caf\xe9": [\n{"a": 1}\n]}', 'latin1'),
  ]) {
    const found = await read(input)
    t.true(found.length > 0 && found.every((each) => typeof each === 'string'), JSON.stringify(found))
  }
})

test('JSON lines continue after a record that was cut short', async (t) => {
  t.deepEqual(await read('{"a":1}\n{"b":"cu\n{"c":3}\n'), [
    { a: 1 },
    'line 2 is not a JSON object and was not published',
    { c: 3 },
  ])
})

test('a syntax error in a document names its line of the input', async (t) => {
  t.regex(String((await read('{}\n{\n\n  "a": NaN\n}'))[1]), /^lines 2 to 5 .* at line 4, column 8$/)
})
