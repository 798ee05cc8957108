/** The findings that `jwp doctor` derives from server statuses. */
import test from 'ava'
import type { MachineFacts, ServerStatus } from '@jwp/protocol'
import { findingsIn } from '#dist/actions/doctor/findings.js'
import { silentServer, status } from './support/statuses.js'

const root = status('a', { role: 'root', children: 'b', clock: 'clock' })
const child = status('b', { parents: 'a' })

const whats = (servers: readonly ServerStatus[], silent: readonly ReturnType<typeof silentServer>[] = []) =>
  findingsIn({ servers, silent }).map(({ kind, what }) => `${kind}: ${what}`)

test('a healthy tree has no findings', (t) => {
  t.deepEqual(whats([root, child]), [])
})

test('jwp doctor reports a risk if servers differ in retention', (t) => {
  const keeping = (value: string) => ({ settings: [{ flag: '--retention-age', value, isAdvisory: true }] })
  const first = { ...root, ...keeping('1min') }
  t.deepEqual(whats([first, { ...child, ...keeping('2min') }]), [
    'risk: --retention-age differs: 1min at a; 2min at b',
  ])
})

test('the advice for an unreachable clock is to restart it with its previous storage flags', (t) => {
  const servers = [status('a', { role: 'root', children: 'b', clock: 'hybrid' }), child]
  t.regex(findingsIn({ servers, silent: [] })[0]!.next, /previous flags.*--etcd/)
})

test('the advice for a drained server that the cluster needs is not to stop it', (t) => {
  const strict = { minInSync: 2, term: 1, members: ['a', 'b'], service: 'on', isNeeded: true } as const
  const servers = [{ ...child, draining: true, strict }]
  t.regex(findingsIn({ servers, silent: [] })[0]!.next, /^do not stop it/)
})

const on = (machine: Partial<MachineFacts>): ServerStatus[] => [
  root,
  { ...child, times: { machineMs: 1e9 }, machine: { stoodStillMs: 0, hasFarClients: false, ...machine } },
]

test('a machine with ample resources has no findings', (t) => {
  const disk = { bytes: 1e12, freeBytes: 5e10 }
  t.deepEqual(whats(on({ disk, certificateEndsMs: 9e9, openFiles: 65_536, stoodStillMs: 400 })), [])
})

const cases: readonly [name: string, servers: readonly ServerStatus[], finding: RegExp][] = [
  [
    'a cluster with two roots',
    [root, status('b', { role: 'root' })],
    /^wrong: the cluster is split into 2 trees .*: the roots are a, b$/,
  ],
  ['an orphan', [root, status('b', { role: 'orphan' })], /^wrong: b cannot find a parent$/],
  [
    'an unreachable clock',
    [status('a', { role: 'root', children: 'b', clock: 'hybrid' }), child],
    /^wrong: the clock localhost:3779 is unreachable/,
  ],
  [
    'a long outbound queue',
    [root, status('b', { parents: 'a', pending: 5_000 })],
    /^wrong: 5000 messages are pending at b/,
  ],
  [
    'a wall clock that is ahead',
    [root, { ...child, times: { machineMs: 100_000, logMs: 95_000 } }],
    /^wrong: the wall clock of b is 5\.0 s ahead of the cluster$/,
  ],
  ['a nearly full disk', on({ disk: { bytes: 1e10, freeBytes: 2e8 } }), /^risk: the disk of b .* 200 MB/],
  [
    'a certificate that expires soon',
    on({ certificateEndsMs: 1.1e9 }),
    /^risk: .* of b expires within 2 days/,
  ],
  ['an expired certificate', on({ certificateEndsMs: 1 }), /^wrong: .* of b has expired/],
  ['a low open-file limit', on({ openFiles: 1_024 }), /^risk: b is limited to 1024 open files/],
  ['process stalls', on({ stoodStillMs: 4_000 }), /^risk: b stalled for 4 s/],
  [
    'a server that advertises localhost to remote clients',
    on({ hasFarClients: true }),
    /^risk: b advertises localhost/,
  ],
  ['mixed versions', [root, { ...child, version: '0.2.0' }], /^risk: versions differ: 0\.1\.0, 0\.2\.0$/],
  [
    'a server that advertises localhost to remote servers',
    [root, { ...child, hostname: 'beta' }],
    /^risk: a advertises localhost/,
  ],
  [
    'a high-latency link',
    [root, { ...child, parentLatencyMs: 400 }],
    /^risk: b has a one-way latency of 400 ms to its parent/,
  ],
  ['a drained server', [root, { ...child, draining: true }], /^risk: b is drained/],
  ['a cluster of one server', [status('a', { role: 'root', clock: 'clock' })], /^risk: a is the only server/],
  [
    'a root without an in-sync child',
    [{ ...root, children: root.children.map((each) => ({ ...each, core: false })) }, child],
    /^risk: a has no in-sync child/,
  ],
]
for (const [name, servers, finding] of cases)
  test(`jwp doctor reports ${name}`, (t) => {
    const found = whats(servers)
    t.is(found.length, 1, found.join('\n'))
    t.regex(found[0]!, finding)
  })

test('jwp doctor reports a server that does not answer', (t) => {
  t.deepEqual(whats([root, child], [silentServer('c', 'connection refused')]), [
    'wrong: localhost:3703 is unreachable: connection refused',
  ])
})
