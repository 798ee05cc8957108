/** Draining a server: what its neighbours and clients are sent, and when it may be stopped. */
import test from 'ava'
import type { ServerEffect } from '@jwp/server/core'
import { CoreAtHand } from './support/core-at-hand.js'
import { Hop } from './support/hop-in-a-tree.js'
import { effectsOf } from './support/pieces.js'

const drain = { type: 'drain', request: 7, isOn: true } as const

const reported = (effects: readonly ServerEffect[]): string[] =>
  effectsOf(effects, 'report').map(({ event }) => event.event)

test('a draining server notifies its parent before redirecting its children, and moves clients to a server with capacity', (t) => {
  const hop = new Hop()
  const child = hop.addChild()
  const client = hop.logIn('anonymous', '')
  hop.forgetSent()
  hop.turn(drain)
  t.deepEqual(effectsOf(hop.effects, 'answer-operator'), [{ type: 'answer-operator', request: 7 }])
  hop.pass(5_000)
  t.like(hop.sentTo(hop.parent, 'REPORT').at(-1), { draining: true })
  t.is(hop.sentTo(child, 'LEAVE')[0]?.to?.host, 'p')
  t.true(hop.hasClosed(child))
  t.like(hop.core.drainProgress, { isOn: true, isDone: false, clients: 1, children: 0 })
  // The first server that was asked to take the client has not answered.
  hop.pass(300)
  const asked = effectsOf(hop.effects, 'dial').filter(({ link }) => link !== hop.parent)
  const refuge = asked.findLast(({ address }) => address.name === 'p')!.link
  for (const { link } of asked)
    if (link !== refuge) hop.turn({ type: 'link-failed', link, why: 'refused', info: 'gone' })
  hop.turn({ type: 'link-opened', link: refuge })
  t.is(hop.sentTo(refuge, 'OFFER')[0]?.count, 1)
  hop.hears(refuge, { type: 'OFFER_RESULT', count: 1, clients: 1 })
  t.like(effectsOf(hop.effects, 'send-to-client').at(-1), { client, command: { command: 'REDIRECT' } })
  hop.pass(1_000)
  t.like(hop.core.drainProgress, { isDone: true, clients: 0 })
  t.true(reported(hop.effects).includes('drained'))
  hop.turn({ ...drain, isOn: false })
  t.like(hop.core.drainProgress, { isOn: false, isDone: false })
})

test('a draining server keeps a client if no other server has capacity, and reports why', (t) => {
  const hop = new Hop()
  hop.logIn('anonymous', '')
  hop.turn(drain)
  for (const { link } of effectsOf(hop.effects, 'dial').filter((dialled) => dialled.link !== hop.parent)) {
    hop.turn({ type: 'link-opened', link })
    hop.hears(link, { type: 'OFFER_RESULT', count: 0, clients: 9 })
  }
  t.like(hop.core.drainProgress, {
    clients: 1,
    waitsFor: 'no other server has capacity for the remaining clients',
  })
  t.is(hop.core.status().clients, 1)
})

test('the only server of a cluster cannot be drained', (t) => {
  const root = new CoreAtHand({ disk: undefined })
  root.turn({ type: 'start' })
  t.regex(effectsOf(root.turn(drain), 'answer-operator')[0]?.info ?? '', /the only server/)
  t.false(root.core.drainProgress.isOn)
  t.false(root.core.status().draining)
})
