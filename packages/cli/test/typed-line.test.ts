/** Parsing the client's input lines, and suggestions for unknown commands. */
import { Readable } from 'node:stream'
import test from 'ava'
import { didYouMean } from '#dist/shared/terminal/did-you-mean.js'
import { messageIn } from '#dist/actions/client/direct-messages.js'
import { helpLines, terminalCommandOf } from '#dist/actions/client/terminal-commands.js'
import { inexactNumberIn } from '#dist/actions/client/exact-json.js'
import { inputLines } from '#dist/actions/client/input-lines.js'
import { activityOfPipedLine, activityOfTypedLine, readTypedLine } from '#dist/actions/client/typed-line.js'

const activity = (fields: Record<string, unknown>) => ({ is: 'activity', activity: fields })

for (const [line, meaning] of [
  ['', { is: 'blank' }],
  ['   ', { is: 'blank' }],
  ['hello', activity({ text: 'hello' })],
  [' 42 ', activity({ text: '42' })],
  ['"quoted"', activity({ text: '"quoted"' })],
  ['{"a":1}', activity({ a: 1 })],
  ['{}', activity({})],
  ['{"broken json', { is: 'unclear', text: '{"broken json' }],
  ['[1,2]', { is: 'unclear', text: '[1,2]' }],
  ['[sighs]', { is: 'unclear', text: '[sighs]' }],
  ['/help', { is: 'command', name: 'help', rest: '' }],
  ['/who  is there', { is: 'command', name: 'who', rest: 'is there' }],
  ['/', { is: 'command', name: '', rest: '' }],
  ['//help', activity({ text: '/help' })],
  ['// a comment', activity({ text: '/ a comment' })],
] as const) {
  test(`readTypedLine classifies ${JSON.stringify(line)}`, (t) => {
    t.deepEqual(readTypedLine(line) as unknown, meaning)
  })
}

test('ambiguous input is not published when there is no user to confirm it', (t) => {
  t.deepEqual(activityOfTypedLine('hello'), { text: 'hello' })
  for (const line of ['{"broken', '[1,2]', '/help', '']) t.is(activityOfTypedLine(line), undefined)
  for (const line of ['hello', '[1]', '{"broken', '/help']) t.is(activityOfPipedLine(line), undefined)
  t.deepEqual(activityOfPipedLine('{"a":1}'), { a: 1 })
})

test('slash commands are case-insensitive, and an unknown one gets a suggestion', (t) => {
  t.is(terminalCommandOf('help'), 'help')
  t.is(terminalCommandOf('WHO'), 'who')
  t.regex(
    (terminalCommandOf('hlep') as { info: string }).info,
    /unknown command \/hlep: did you mean \/help\?/,
  )
  t.regex((terminalCommandOf('quti') as { info: string }).info, /did you mean \/quit\?/)
  t.regex(
    (terminalCommandOf('shrug') as { info: string }).info,
    /see \/help \(nothing was published; type \/\/shrug to send it as text\)/,
  )
  for (const name of ['/help', '/who', '/quit', '//text'])
    t.true(helpLines().some((line) => line.startsWith(name)))
})

test('/msg matches online users whose names contain spaces, and detects an offline recipient', (t) => {
  const here = { online: new Set(['ann', 'ann b', 'bob']), onlineMore: false }
  t.deepEqual(messageIn('ann  hello there', here), { to: 'ann', text: 'hello there', isAway: false })
  t.deepEqual(messageIn('ann b hello', here), { to: 'ann b', text: 'hello', isAway: false })
  t.deepEqual(messageIn('annb hello', here), { to: 'annb', text: 'hello', isAway: true })
  t.like(
    messageIn('annb hello', { ...here, onlineMore: true }),
    { isAway: false },
    'it may be among the rest',
  )
  for (const rest of ['', 'ann', 'ann '])
    t.regex((messageIn(rest, here) as { info: string }).info, /usage: \/msg/)
})

test('didYouMean suggests a name for a typo or a prefix', (t) => {
  const known = ['server', 'clock', 'client', 'tree', 'up']
  t.is(didYouMean('servre', known), 'server')
  t.is(didYouMean('clok', known), 'clock')
  t.is(didYouMean('serv', known), 'server')
  t.is(didYouMean('Tree', known), 'tree')
  t.is(didYouMean('nonsense', known), undefined)
  t.is(didYouMean('x', known), undefined)
})

test('a number is reported as inexact only if JSON parsing changes its value', (t) => {
  const inexactIn = (json: string) => inexactNumberIn(json, JSON.parse(json) as never)
  for (const number of [
    '1234567890123456789',
    '-9007199254740993',
    '0.12345678901234567891',
    '1e400',
    '1e-400',
  ])
    t.is(inexactIn(`{"a":"1\\"","b":[1.50,${number}]}`), number)
  t.is(inexactIn('{"a":"1234567890123456789","b":[1e3,1.0,0.1,1E21,0e9,100000000000000000000]}'), undefined)
  t.is(inexactNumberIn('{"id":1234567890123456789}', { text: 'other' }), undefined)
})

test('input lines are decoded from UTF-8 or UTF-16 in any chunking, and invalid bytes are reported', async (t) => {
  const read = async (bytes: Buffer) => {
    const input = Readable.from(Array.from(bytes, (byte) => Buffer.of(byte)))
    const lines: string[] = []
    for await (const line of inputLines(input, new AbortController().signal))
      lines.push('text' in line ? line.text : line.whyNot)
    return lines
  }
  const text = '\ufeffcafé 😀\u2028\r\nb'
  for (const bytes of [
    Buffer.from(text),
    Buffer.from(text, 'utf16le'),
    Buffer.from(text, 'utf16le').swap16(),
  ])
    t.deepEqual(await read(bytes), text.split('\r\n'))
  const [bad, good] = await read(Buffer.from('café\nok', 'latin1'))
  t.regex(bad!, /not valid UTF-8/)
  t.is(good, 'ok')
  t.regex((await read(Buffer.from('\ufeffa\ud800b', 'utf16le')))[0]!, /not valid/)
  t.regex((await read(Buffer.from('{}', 'utf16le')))[0]!, /UTF-16 without a byte order mark/)
})
