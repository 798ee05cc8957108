import { serverVersions } from '@jwp/server/internal'
import test from 'ava'
import { describeLevel } from '#dist/actions/level/describe-level.js'
import { silentServer, status } from './support/statuses.js'

const levels = { level: 7, speaks: 7, newest: 8 }

test("jwp level takes a server's feature level from its own status, and relies on other servers only if it does not answer", (t) => {
  const view = {
    servers: [
      { ...status('b', { parents: 'a' }), version: '0.2.0', speaks: 8 },
      { ...status('a', { role: 'root', children: 'bc' }), speaks: 7 },
    ],
    silent: [silentServer('c', 'connection refused')],
  }
  t.deepEqual(describeLevel({ ...levels, ...serverVersions(view, 8, ['b', 'c']) }).split('\n'), [
    'The cluster is at feature level 7.',
    '  a  jwp 0.1.0  supports level 7',
    '  b  jwp 0.2.0  supports level 8',
    '  c  unknown    connection refused',
    'Servers without support for level 8: a, c. Upgrade JWP on them.',
  ])
})

test('jwp level predicts a rise only if the servers make one by themselves', (t) => {
  const lastLine = (level: number, speaks: number) =>
    describeLevel({ level, speaks, newest: 8, behind: [], servers: [], unanswered: [] }).split('\n').at(-1)!
  t.regex(lastLine(7, 8), /within a minute/)
  t.regex(lastLine(1, 7), /when the first of them is upgraded/)
})
