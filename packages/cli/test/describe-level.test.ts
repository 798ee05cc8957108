import { serverVersions } from '@jwp/server/internal'
import test from 'ava'
import { describeLevel } from '#dist/actions/level/describe-level.js'
import { silentServer, status } from './support/statuses.js'

const levels = { level: 5, speaks: 5, newest: 6 }

test("jwp level takes a server's feature level from its own status, and relies on other servers only if it does not answer", (t) => {
  const view = {
    servers: [
      { ...status('b', { parents: 'a' }), version: '0.2.0', speaks: 6 },
      status('a', { role: 'root', children: 'bc' }),
    ],
    silent: [silentServer('c', 'connection refused')],
  }
  t.deepEqual(describeLevel({ ...levels, ...serverVersions(view, 6, ['b', 'c']) }).split('\n'), [
    'The cluster is at feature level 5.',
    '  a  jwp 0.1.0  does not support level 6',
    '  b  jwp 0.2.0  supports level 6',
    '  c  unknown    connection refused',
    'Servers without support for level 6: a, c. Upgrade JWP on them.',
  ])
})

test('jwp level explains why an older remote server lists no versions', (t) => {
  t.regex(describeLevel({ ...levels, newest: 5, behind: [] }), /too old to list versions/)
})
