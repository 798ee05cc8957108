/** What the live page says has happened. */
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

/** What is said when one sample follows another, a second later each. */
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

test('what is there when the page opens is no news', (t) => {
  t.deepEqual(texts(told([root, server('b')], [root, server('b')])), [])
})

test('a server dies, and those below it say how long they had no parent', (t) => {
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

test('a server that comes back is the same one, in another process', (t) => {
  const past = told([root, server('b')], [root], [root, server('b', { id: asServerId('b#2') })])
  t.deepEqual(texts(past), ['b joined and is attached to a', 'b left'])
  t.deepEqual(standingAndFallen(past)[1], [])
  const quick = told([root, server('b')], [root, server('b', { id: asServerId('b#2') })])
  t.deepEqual(texts(quick), ['b restarted and is attached to a'])
})

test('those who vanish are not drawn for ever', (t) => {
  const past = told([root, server('b')], ...Array.from({ length: 20 }, () => [root]))
  t.deepEqual(standingAndFallen(past)[1], [])
})

test('what is wrong with the tree is said in a few words', (t) => {
  const says = (...servers: SampledServer[]) => troubleIn({ atMs: 0, users: 0, online: 0, servers })
  t.is(says(root, server('b')), undefined)
  t.is(says(root, server('b', { role: 'root' })), '2 roots: a, b')
  t.is(
    says(root, server('b', { role: 'orphan' }), server('c', { role: 'orphan' })),
    'b, c are looking for a parent',
  )
  t.is(says(server('b')), 'no root')
})

test('messages a second are what got a place in the log since', (t) => {
  t.is(told([{ ...root, last: 10 }], [{ ...root, last: 35 }]).messagesPerSecond, 25)
})
