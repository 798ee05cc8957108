import test from 'ava'
import { drawCluster } from '#dist/actions/tree/draw-cluster.js'
import { isWhole } from '@jwp/server/internal'
import { plain } from '#dist/shared/terminal/palette.js'
import { ancestor, silentServer, status } from './support/statuses.js'

const whole = {
  servers: [
    status('d', { parents: 'ba' }),
    status('a', { role: 'root', children: 'bc', clients: 2, clock: 'clock' }),
    status('c', { parents: 'a', clients: 1 }),
    status('b', { parents: 'a', children: 'd' }),
  ],
  silent: [],
}

test('jwp tree draws children below their parent, sorted by port', (t) => {
  t.deepEqual(drawCluster(whole, plain), [
    '4 servers · 3 clients · epoch 3 · clock localhost:3779 · jwp 0.1.0, protocol 1',
    'a        localhost:3701  root   2 clients  log 1,200  jwp 0.1.0  ok',
    '├─ b     localhost:3702  child  0 clients  log 1,200  jwp 0.1.0  ok',
    '│  └─ d  localhost:3704  child  0 clients  log 1,200  jwp 0.1.0  ok',
    '└─ c     localhost:3703  child   1 client  log 1,200  jwp 0.1.0  ok',
  ])
  t.true(isWhole(whole))
  t.true(isWhole(whole, 4))
  t.false(isWhole(whole, 5))
})

test('jwp tree omits server names that equal the address', (t) => {
  const view = {
    servers: [status('a', { role: 'root', name: 'localhost:3701', clock: 'clock' })],
    silent: [],
  }
  t.deepEqual(drawCluster(view, plain), [
    '1 server · 0 clients · epoch 3 · clock localhost:3779 · jwp 0.1.0, protocol 1',
    'localhost:3701  root  0 clients  log 1,200  jwp 0.1.0  ok',
  ])
})

test('jwp tree draws orphans at the top level, with their pending count', (t) => {
  const view = {
    servers: [
      status('a', { role: 'root', clock: 'hybrid' }),
      status('d', { role: 'orphan', pending: 12, children: 'e' }),
      status('e', { parents: 'd' }),
    ],
    silent: [],
  }
  t.deepEqual(drawCluster(view, plain), [
    '3 servers · 0 clients · epoch 3 · no clock: hybrid time · jwp 0.1.0, protocol 1',
    'a     localhost:3701  root    0 clients  log 1,200  jwp 0.1.0  clock localhost:3779 unreachable',
    'd     localhost:3704  orphan  0 clients  log 1,200  jwp 0.1.0  looking for a parent, 12 pending',
    '└─ e  localhost:3705  child   0 clients  log 1,200  jwp 0.1.0  ok',
  ])
  t.false(isWhole(view))
})

test('jwp tree draws an unreachable server below the parent that lists it', (t) => {
  const view = {
    servers: [status('a', { role: 'root', children: 'bc', clock: 'clock' }), status('b', { parents: 'a' })],
    silent: [silentServer('c', 'connection refused')],
  }
  t.deepEqual(drawCluster(view, plain), [
    '2 servers · 0 clients · 1 unreachable · epoch 3 · clock localhost:3779 · jwp 0.1.0, protocol 1',
    'a     localhost:3701  root    0 clients  log 1,200  jwp 0.1.0  ok',
    '├─ b  localhost:3702  child   0 clients  log 1,200  jwp 0.1.0  ok',
    '└─ ?  localhost:3703  silent                                   connection refused',
  ])
  t.false(isWhole(view))
})

test('jwp tree draws each server once if inconsistent statuses form a cycle', (t) => {
  const view = { servers: [status('a', { parents: 'b' }), status('b', { parents: 'a' })], silent: [] }
  const lines = drawCluster(view, plain)
  t.is(lines.length, 3)
  t.is(lines[0], '2 servers · 0 clients · no root · jwp 0.1.0, protocol 1')
  t.false(isWhole(view))
})

test("a tree counts as inconsistent if a parent does not list its child, or a child's ancestry ends at another root", (t) => {
  const root = status('a', { role: 'root', children: 'b', clock: 'clock' })
  t.true(isWhole({ servers: [root, status('b', { parents: 'a' })], silent: [] }))
  t.false(isWhole({ servers: [{ ...root, children: [] }, status('b', { parents: 'a' })], silent: [] }))
  const stale = { ...status('b', { parents: 'a' }), ancestry: [ancestor('a'), ancestor('z')] }
  t.false(isWhole({ servers: [root, stale], silent: [] }))
})

test('jwp tree escapes control characters in server names, hosts and versions', (t) => {
  const evil = '\u001b[2J\u202e\u200bx'
  const root = status('a', { role: 'root', children: 'bc', clock: 'clock', name: evil })
  const view = {
    servers: [
      { ...root, hostname: evil, version: evil, clock: { ...root.clock, host: evil } },
      { ...status('b', { parents: 'a' }), clock: { host: evil, port: 1, mode: 'hybrid' as const } },
    ],
    silent: [{ ...silentServer('c', evil), endpoint: { hostname: evil, port: 2 } }],
  }
  const lines = drawCluster(view, plain)
  t.notRegex(lines.join(''), /[\p{Cc}\p{Cf}]/u)
  t.regex(lines[0]!, /clock \\u001b\[2J\\u202e\\u200bx:3779/)
})
