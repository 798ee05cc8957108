/** The events that the live page derives from changes of the tree. */
import test from 'ava'
import { asServerId, treeChange, type SampledServer, type TreeSample } from '@jwp/protocol'
import { pastWith, standingAndFallen, troubleIn, type Past } from '#dist/live/past.js'

const server = (name: string, more: Partial<SampledServer> = {}): SampledServer => ({
  ...{ id: asServerId(`${name}#1`), name, place: `${name}:1`, role: 'child', clients: 0 },
  ...{ last: 0, committed: 0, stable: 0, waiting: 0 },
  parent: asServerId('a#1'),
  ...more,
})

const root = server('a', { role: 'root', parent: undefined })

/** Returns the page's state after a series of samples, one second apart. */
function told(...samples: (readonly SampledServer[])[]): Past {
  let past: Past | undefined
  let before: TreeSample | undefined
  for (const [k, servers] of samples.entries()) {
    const sample = { atMs: 1_000 * k, users: 0, online: 0, servers }
    past = pastWith(past, treeChange(before, sample))
    before = sample
  }
  return past!
}

const texts = ({ happenings }: Past): string[] => happenings.map(({ text }) => text)

test('servers that are present when the live page opens cause no events', (t) => {
  t.deepEqual(texts(told([root, server('b')], [root, server('b')])), [])
})

test('when a server dies, the live page shows how long its child took to reattach', (t) => {
  const c = server('c', { parent: asServerId('b#1') })
  const healed = { lost: 'b', tookMs: 43, atMs: 400 }
  const past = told(
    [root, server('b'), c],
    [root, server('c', { healed })],
    [root, server('c', { healed: { ...healed, atMs: 500 } })],
  )
  t.deepEqual(past.happenings, [
    { atMs: 400, text: 'c lost b, and is attached to a', tookMs: 43 },
    { atMs: 1_000, text: 'b left' },
  ])
  const [standing, fallen] = standingAndFallen(past)
  t.deepEqual(
    [standing, fallen].map((servers) => servers.map(({ name }) => name)),
    [['a', 'c'], ['b']],
  )
})

test('the live page recognises a restarted server by its name', (t) => {
  const past = told([root, server('b')], [root], [root, server('b', { id: asServerId('b#2') })])
  t.deepEqual(texts(past), ['b joined and is attached to a', 'b left'])
  t.deepEqual(standingAndFallen(past)[1], [])
  const quick = told([root, server('b')], [root, server('b', { id: asServerId('b#2') })])
  t.deepEqual(texts(quick), ['b restarted and is attached to a'])
})

test('a vanished server is eventually removed from the drawing', (t) => {
  const past = told([root, server('b')], ...Array.from({ length: 20 }, () => [root]))
  t.deepEqual(standingAndFallen(past)[1], [])
})

test('troubleIn summarises several roots, orphans and a missing root', (t) => {
  const says = (...servers: SampledServer[]) => troubleIn({ atMs: 0, users: 0, online: 0, servers })
  t.is(says(root, server('b')), undefined)
  t.is(says(root, server('b', { role: 'root' })), '2 roots: a, b')
  t.is(
    says(root, server('b', { role: 'orphan' }), server('c', { role: 'orphan' })),
    'b, c are looking for a parent',
  )
  t.is(says(server('b')), 'no root')
})

test("the live page's message rate is the growth of the log index per second", (t) => {
  t.is(told([{ ...root, last: 10 }], [{ ...root, last: 35 }]).messagesPerSecond, 25)
})
