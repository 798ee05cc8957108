/** The cluster's feature level: when it rises, which servers it excludes, and the replies to the operator. */
import { asLinkId, asPublisherId, LogRun, newestLevel, type EntryKind, type LinkId } from '@jwp/protocol'
import { nothingStored, type ServerEffect } from '@jwp/server/core'
import test from 'ava'
import { LevelGuard } from '#dist/core/replication/levels/level-guard.js'
import { authenticate } from './support/authenticate.js'
import { ManualCore, type CoreSettings } from './support/manual-core.js'
import { address } from './support/make-core.js'
import { ancestor, bytes, ComponentFixture, platform, term } from './support/component-fixture.js'

function aRoot(): ManualCore {
  const root = new ManualCore({ disk: undefined })
  root.turn({ type: 'start' })
  return root
}

function joins(server: ManualCore, link: LinkId, name: string, more: object = {}): readonly ServerEffect[] {
  const message = { ...authenticate(address(name)), ...more }
  return server.turn(
    { type: 'link-accepted', link, remoteHost: name },
    { type: 'link-message', link, message },
  )
}

/** Requests the level, and advances time until the change is logged. The clock server does not answer. */
function raise(server: ManualCore, level: number): ServerEffect[] {
  const effects = [...server.turn({ type: 'raise-level', request: 1, level })]
  // A root that has lost its last child first checks whether it is alone.
  for (let k = 0; k < 100; k++) {
    server.pass(50)
    effects.push(...server.turn({ type: 'tick' }))
  }
  return effects
}

const answersIn = (effects: readonly ServerEffect[]): ServerEffect[] =>
  effects.filter(({ type }) => type === 'answer-operator')
const answered = (info: string): object => ({ type: 'answer-operator', request: 1, info })

test('the feature level rises if all servers support it, and a repeated request is refused', (t) => {
  const root = aRoot()
  t.like(answersIn(raise(root, newestLevel))[0], { request: 1, info: undefined })
  t.is(root.core.status().levels?.log, newestLevel)
  t.deepEqual(answersIn(raise(root, newestLevel)), [
    answered(`the cluster is already at feature level ${newestLevel}`),
  ])
  t.deepEqual(answersIn(raise(root, 1)), [
    answered(`the cluster is already at feature level ${newestLevel}, and the level cannot be lowered`),
  ])
  t.regex(
    JSON.stringify(answersIn(raise(root, newestLevel + 1))),
    new RegExp(`supports feature levels up to ${newestLevel}: upgrade all servers`),
  )
})

test('raising the feature level fails while an older server is attached, and the error names that server', (t) => {
  const root = aRoot()
  joins(root, asLinkId(4), 'old')
  t.deepEqual(answersIn(raise(root, 2)), [
    answered(
      'a log at level 2 cannot go to old, which speaks level 1 only: install a newer version of JWP there',
    ),
  ])
  t.is(root.core.status().levels?.log, 1)
  root.turn({ type: 'link-closed', link: asLinkId(4), info: 'gone' })
  t.is(answersIn(raise(root, 2)).length, 1)
  t.is(root.core.status().levels?.log, 2)
})

/** The answer to a ban; with external authentication any name can be banned. */
function ban(server: ManualCore): string | undefined {
  const change = { does: 'ban', username: 'ann', by: 'operator' } as const
  const effects = [...server.turn({ type: 'change-account', request: 1, change })]
  for (let k = 0; k < 200; k++) {
    server.pass(50)
    effects.push(...server.turn({ type: 'tick' }))
    if (server.changes.length > 0) effects.push(...server.stored())
  }
  const [answer] = answersIn(effects)
  return answer?.type === 'answer-operator' ? (answer.info ?? 'done') : undefined
}

function started(settings: CoreSettings = {}): ManualCore {
  const server = new ManualCore({ outsideAccounts: true, ...settings })
  server.turn({ type: 'start' })
  return server
}

const needsOperator = /this needs level 2: upgrade all servers, then run "jwp level 2"/

test('a new cluster raises its feature level automatically when a feature first needs it, also after a restart', (t) => {
  const first = started()
  first.flushLazyWrites()
  const second = started({ restored: first.onDisk, incarnation: '2' })
  t.is(second.core.status().levels?.log, 1)
  t.is(ban(second), 'done')
  t.is(second.core.status().levels?.log, 2)
})

test('a server of an older release prevents automatic feature level raises even after it has left and the root has restarted', (t) => {
  const root = started()
  joins(root, asLinkId(4), 'old')
  root.turn({ type: 'link-closed', link: asLinkId(4), info: 'gone' })
  t.regex(ban(root)!, needsOperator)
  t.regex(ban(started({ restored: root.onDisk, incarnation: '2' }))!, needsOperator)
  t.is(root.core.status().levels?.log, 1)
})

test("a root remembers an older server's feature level even if it only learnt of it from another server", (t) => {
  const root = started()
  joins(root, asLinkId(4), 'upgraded', { speaks: 2, levels: { log: 1, speaks: 2, oldest: 1 } })
  root.turn({ type: 'link-closed', link: asLinkId(4), info: 'gone' })
  t.regex(ban(root)!, needsOperator)
  t.is(root.core.status().levels?.oldest, 1)
})

test('stored state from an older release prevents automatic feature level raises', (t) => {
  t.regex(ban(started({ restored: nothingStored }))!, needsOperator)
})

test('a cluster upgraded from software with feature level 3 raises its feature level only as far as a feature needs', (t) => {
  const root = started({ restored: { ...nothingStored, oldestLevel: 3 } })
  t.is(ban(root), 'done')
  t.like(root.core.status().levels, { log: 2, speaks: newestLevel, oldest: 3 })
})

test('a server that is looking for a parent does not raise the feature level automatically', (t) => {
  t.regex(ban(started({ remote: address('parent') }))!, /not connected to its cluster/)
})

test('a server that is looking for a parent refuses to raise the feature level, because it does not know the other servers', (t) => {
  const orphan = new ManualCore({ disk: undefined, remote: address('parent') })
  orphan.turn({ type: 'start' })
  const answers = answersIn(orphan.turn({ type: 'raise-level', request: 1, level: 2 }))
  t.regex(JSON.stringify(answers), /is disconnected from its cluster.*nothing was changed/)
})

test('a server never adopts a feature level that it does not support', (t) => {
  const root = aRoot()
  const link = asLinkId(4)
  const speaks = newestLevel + 1
  joins(root, link, 'newer', { speaks, levels: { log: 1, speaks } })
  const levels = { log: speaks, speaks }
  const message = { type: 'REPORT', applied: 0, size: 1, members: [], levels } as const
  root.turn({ type: 'link-message', link, message })
  t.is(root.core.status().levels?.log, newestLevel)
})

test('a cluster with a raised feature level refuses older servers, and reports no common version to an older root', (t) => {
  const root = aRoot()
  raise(root, 2)
  const info =
    'a log at level 2 cannot go to late, which speaks level 1 only: install a newer version of JWP there'
  const refusals = (more: object): unknown[] =>
    joins(root, asLinkId(10), 'late', more).flatMap((effect) =>
      effect.type === 'send' ? [effect.message] : [],
    )
  t.deepEqual(refusals({ dry: true }), [{ type: 'AUTHENTICATION_FAIL', info }])
  t.deepEqual(refusals({ root: true }), [{ type: 'AUTHENTICATION_FAIL', info, versions: [3, 3] }])
  t.like(refusals({ speaks: 2, levels: { log: 1, speaks: 2 } })[0], { type: 'AUTHENTICATION_SUCCESS' })
})

test('a child is disconnected before it would receive an entry that it cannot read', (t) => {
  const components = new ComponentFixture()
  const { children, links, clusterLevel, outbox } = components
  const guard = new LevelGuard({
    children,
    links,
    clusterLevel,
    platform,
    attachment: { leaveParent: () => t.fail() },
  })
  const old = components.openLink('old', 'child')
  const other = components.addChild('new')
  children.add({ link: old, ...ancestor('old'), speaks: 1 }, 1)
  const run = (kind: EntryKind): LogRun =>
    LogRun.of({
      ...{ kind, body: bytes('{"level":2}'), publisher: asPublisherId('p'), n: 1 },
      ...{ epoch: term(1), timestamp: 1 },
    })
  t.true(guard.childCanRead(old, [run('activity')]))
  t.true(guard.childCanRead(other, [run('level')]))
  outbox.take()
  t.false(guard.childCanRead(old, [run('activity'), run('level')]))
  t.is(children.get(old), undefined)
  t.is(clusterLevel.now, 2, 'it is not taken again')
  const [said, closed] = outbox.take()
  t.like(said, { type: 'send', link: old, message: { type: 'AUTHENTICATION_FAIL', versions: [3, 3] } })
  t.like(closed, { type: 'close', link: old })
  t.true(guard.childCanRead(other, [run('level')]))
})
