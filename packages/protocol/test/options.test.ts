/** Converting option values to command-line arguments. */
import test from 'ava'
import { argvOf, defineOptions, duration, port, text, toggle } from '@jwp/protocol/options'

const options = defineOptions({
  listenPort: { flag: 'lp', singleDash: true, kind: port, help: 'Listen here' },
  idleMs: { flag: 'idle', kind: duration, help: 'For so long' },
  name: { flag: 'name', kind: text('<name>'), help: 'Called so' },
  balance: { flag: 'balance', kind: toggle, negatable: true, help: 'Be fair' },
  json: { flag: 'json', kind: toggle, help: 'In JSON' },
})

test("each value is written with its option's flag, in a format that the flag accepts", (t) => {
  t.deepEqual(argvOf(options, { listenPort: 3781, idleMs: 90_000, name: '-x y' }), [
    '-lp=3781',
    '--idle=90s',
    '--name=-x y',
  ])
})

test('a true boolean is written as its flag, and a false one only if it is negatable', (t) => {
  t.deepEqual(argvOf(options, { balance: true, json: true }), ['--balance', '--json'])
  t.deepEqual(argvOf(options, { balance: false, json: false }), ['--no-balance'])
})

test('undefined values produce no arguments', (t) => {
  t.deepEqual(argvOf(options, { listenPort: undefined }), [])
})
