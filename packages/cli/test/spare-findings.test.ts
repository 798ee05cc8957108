/** What `jwp doctor` says about the next failure. */
import test from 'ava'
import type { ServerStatus } from '@jwp/protocol'
import type { StrictStatus } from '@jwp/protocol/internal'
import { findingsIn } from '#dist/actions/doctor/findings.js'
import { status } from './support/statuses.js'

const hosts = ['alpha', 'beta', 'gamma']
const clocksAt = (up: readonly string[], down: readonly string[] = []): StrictStatus['clocks'] =>
  [...up, ...down].map((host) => ({ host, port: 3779, isUp: up.includes(host) }))

const inAvailableMode = (hostnames = hosts): ServerStatus[] =>
  [
    status('a', { role: 'root', children: 'bc', clock: 'clock' }),
    status('b', { parents: 'a' }),
    status('c', { parents: 'a' }),
  ].map((server, k) => ({ ...server, hostname: hostnames[k]! }))

function inStrictMode(atRoot: Partial<StrictStatus> = {}, hostnames = hosts): ServerStatus[] {
  const strict = { minInSync: 2, term: 1, members: ['a', 'b', 'c'], service: 'on' } as const
  const survey = { clocks: clocksAt(hosts), etcd: { members: 3, answering: 3 }, ...atRoot }
  return inAvailableMode(hostnames).map((server, k) => ({
    ...server,
    strict: { ...strict, ...(k === 0 && survey) },
  }))
}

const cutOff = (server: ServerStatus): ServerStatus =>
  server.name === 'c' ? { ...server, role: 'orphan', strict: { ...server.strict!, service: 'off' } } : server

const cases: readonly [name: string, servers: readonly ServerStatus[], ...findings: RegExp[]][] = [
  ['three healthy strict hosts', inStrictMode()],
  ['a strict root of an older release', inStrictMode({ clocks: undefined, etcd: undefined })],
  ['the available mode on one host', inAvailableMode(['alpha', 'alpha', 'alpha'])],
  ['the available mode on loopback addresses', inAvailableMode(['127.0.0.2', '127.0.0.3', 'localhost'])],
  ['the available mode on several hosts', inAvailableMode(), /^risk: the cluster can fork: .* on 3 hosts/],
  ['a server that only the operator reaches', inStrictMode().map(cutOff), /^risk: there is no spare server/],
  [
    'a server that is no member',
    inStrictMode({ members: ['a', 'b'] }),
    /^risk: there is no spare member: .* a, b fails/,
  ],
  [
    'two of three servers on one host',
    inStrictMode({}, ['alpha', 'beta', 'beta']),
    /^risk: commits stop if the host beta fails/,
  ],
  [
    "a single clock on a member's host",
    inStrictMode({ clocks: clocksAt(['beta']), etcd: undefined }),
    /^risk: there is no spare clock .* member b, and commits stop if that host fails$/,
  ],
  [
    'a single clock on a host of its own',
    inStrictMode({ clocks: clocksAt(['delta']), etcd: undefined }),
    /^risk: there is no spare clock .* the failure of any member stops commits$/,
  ],
  [
    'one of three clocks down',
    inStrictMode({ clocks: clocksAt(['alpha', 'beta'], ['gamma']) }),
    /^wrong: the clock gamma:3779 /,
  ],
  [
    'one of two clocks down',
    inStrictMode({ clocks: clocksAt(['alpha'], ['gamma']) }),
    /^wrong: the clock gamma:3779 /,
    /^risk: there is no spare clock besides alpha:3779/,
  ],
  [
    'one of three etcd members down',
    inStrictMode({ etcd: { members: 3, answering: 2 } }),
    /^wrong: only 2 of 3 .* no spare/,
  ],
  [
    'one of five etcd members down',
    inStrictMode({ etcd: { members: 5, answering: 4 } }),
    /^wrong: only 4 of 5 members of etcd answer$/,
  ],
  [
    'an etcd of two members',
    inStrictMode({ etcd: { members: 2, answering: 2 } }),
    /^risk: .* fewer than three .* no spare/,
  ],
]

for (const [name, servers, ...expected] of cases)
  test(`jwp doctor has ${expected.length} findings for ${name}`, (t) => {
    const found = findingsIn({ servers, silent: [] }).map(({ kind, what }) => `${kind}: ${what}`)
    t.is(found.length, expected.length, found.join('\n'))
    for (const [k, pattern] of expected.entries()) t.regex(found[k]!, pattern)
  })
