/** Parsing a batch of lines must give the same result as `readClientLine` on each. */
import { Buffer } from 'node:buffer'
import {
  endingFor,
  finishLine,
  finishLines,
  linesOneByOne,
  maxJsonDepth,
  readActivityLines,
  readClientLine,
  type ClientLine,
} from '@jwp/protocol'
import test from 'ava'
import * as fc from 'fast-check'

const platform = {
  encodeUtf8: (text: string) => Buffer.from(text),
  decodeUtf8: (bytes: Uint8Array) => Buffer.from(bytes).toString(),
}
const ending = endingFor('aaron', platform)

const message = (activity: string, id?: number, topic?: string): string => {
  const number = id === undefined ? '' : `"id":${id},`
  const about = topic === undefined ? '' : `"topic":${topic},`
  return `{"command":"ACTIVITY_MESSAGE",${number}${about}"activity":${activity}}`
}

/** The reference result for one line, from `readClientLine`. */
function judged(line: string): ClientLine | undefined {
  const read = readClientLine(Buffer.from(line), platform)
  return read.ok ? read.line : undefined
}

/** How many of these lines the fast path parses. */
const countOf = (text: string): number => (readActivityLines(Buffer.from(text))?.spans.length ?? 0) / 2

const plain = ({ value, activity }: ClientLine): unknown => ({
  value,
  activity: activity === undefined ? undefined : platform.decodeUtf8(activity),
})

test('ordinary publish lines are parsed as a batch, with the same result as one by one', (t) => {
  const lines = ['{}', '{"a":1}', '{ "b" : [ 1, {"c":null}, [] ] }', '{"ä":"\\u0041 €"}', '{"a":{"b":{}}}']
  const read = readActivityLines(Buffer.from(lines.map((line) => `${message(line)}\n`).join('')))
  t.is(read?.spans.length, 2 * lines.length)
  const finished = finishLines(read!, ending)
  const oneByOne = lines.map((line) => finishLine(judged(message(line))!.activity!, ending))
  t.deepEqual(Buffer.from(finished.bytes), Buffer.concat(oneByOne))
  let length = 0
  t.deepEqual(
    [...finished.ends],
    oneByOne.map((line) => (length += line.length)),
  )
  t.deepEqual(
    [...linesOneByOne(read!)].map(plain),
    lines.map((line) => plain(judged(message(line))!)),
  )
})

test('the batch parser for publish commands stops before an incomplete line or a line of any other kind', (t) => {
  const two = `${message('{"a":1}')}\n${message('{"a":2}')}\r\n`
  for (const rest of ['', '{"command":"ACTIV', message('{"a":3}'), '{"command":"LOGOUT"}\n', '\n', '[]\n']) {
    const read = readActivityLines(Buffer.from(two + rest))
    t.is(read!.end, two.length, rest)
    t.is(read!.spans.length, 4, rest)
  }
  t.is(readActivityLines(Buffer.from('')), undefined)
})

test('the batch parser for publish commands stops where the message ids stop being consecutive', (t) => {
  const numbered = (...ids: (number | undefined)[]): string =>
    ids.map((id) => `${message('{}', id)}\n`).join('')
  t.is(readActivityLines(Buffer.from(numbered(7, 8, 9)))?.firstId, 7)
  t.is(countOf(numbered(7, 8, 9)), 3)
  t.is(countOf(numbered(7, 9)), 1)
  t.is(countOf(numbered(7, 7)), 1)
  t.is(countOf(numbered(7, undefined)), 1)
  t.is(countOf(numbered(undefined, 1)), 1)
  for (const id of ['01', '-1', '1.0', '1e1', '1234567890123456', '"1"', ''])
    t.is(countOf(`{"command":"ACTIVITY_MESSAGE","id":${id},"activity":{}}\n`), 0, id)
})

test('lines keep their topics, and consecutive lines with the same topic are grouped', (t) => {
  const topics = ['"a/b"', '"a/b"', undefined, '"a/c"', '""', '"a/b"']
  const texts = topics.map((topic, k) => message(`{"k":${k}}`, 5 + k, topic))
  const read = readActivityLines(Buffer.from(texts.map((text) => `${text}\n`).join('')))
  t.deepEqual(read?.topics, [
    { topic: 'a/b', end: 2 },
    { topic: undefined, end: 3 },
    { topic: 'a/c', end: 4 },
    { topic: '', end: 5 },
    { topic: 'a/b', end: 6 },
  ])
  t.deepEqual(
    [...linesOneByOne(read!)].map(plain),
    texts.map((text) => plain(judged(text)!)),
  )
  for (const topic of ['7', 'null', String.raw`"a\u0062"`, '"ä"', '"a"b"'])
    t.is(countOf(`${message('{}', undefined, topic)}\n`), 0, topic)
})

test('the batch parser leaves an unusual or invalid message to the line-by-line parser', (t) => {
  for (const activity of [
    '{"authenticated_user":"eve"}',
    '{"a":1,"authenticated_user":"eve"}',
    String.raw`{"\u0061uthenticated_user":"eve"}`,
    String.raw`{"authenticated_use\u0072":"eve"}`,
    '{ }',
    '{"a":1,}',
    '{"a":01}',
    '{"a":tru}',
    '{"a":[1}',
    '{"a"}',
    '{"a":"\u0001"}',
    '{"a":"\u2028"}',
    '{\t"a":1}',
    '[]',
    '1',
    `{"a":${'['.repeat(maxJsonDepth)}${']'.repeat(maxJsonDepth)}}`,
  ])
    t.is(countOf(`${message(activity)}\n`), 0, activity)
  t.is(countOf('{"command":"ACTIVITY_MESSAGE","activity":{}} \n'), 0)
  t.is(countOf('{"command":"ACTIVITY_MESSAGE","activity":{},"secret":"x"}\n'), 0)
})

test('for arbitrary text, batch parsing agrees with line-by-line parsing', async (t) => {
  const json = fc.json({ maxDepth: 4 })
  const cut = fc
    .tuple(json, fc.nat(), fc.constantFrom('"', '{', '}', ',', ' ', '\\', '0', ''))
    .map(([text, at, letter]) => {
      const place = at % (text.length + 1)
      return text.slice(0, place) + letter + text.slice(place + 1)
    })
  const member = fc.oneof(json, cut).map((value) => `{"a":${value}}`)
  const lines = fc.array(fc.oneof(member, json), { minLength: 1, maxLength: 5 })
  await fc.assert(
    fc.property(lines, (activities) => {
      const texts = activities.map((activity) => message(activity))
      const read = readActivityLines(Buffer.from(texts.map((text) => `${text}\n`).join('')))
      if (read === undefined) return
      const atOnce = [...linesOneByOne(read)]
      atOnce.forEach((line, k) => {
        t.deepEqual(plain(line), plain(judged(texts[k]!)!))
      })
    }),
    { numRuns: 2_000 },
  )
  t.pass()
})
