/** A server that is being drained: what it says to whom, and when it may be stopped. */
import test from 'ava'
import type { ServerEffect } from '@jwp/server/core'
import { CoreAtHand } from './support/core-at-hand.js'
import { Hop } from './support/hop-in-a-tree.js'
import { effectsOf } from './support/pieces.js'

const drain = { type: 'drain', request: 7, isOn: true } as const

const reported = (effects: readonly ServerEffect[]): string[] =>
  effectsOf(effects, 'report').map(({ event }) => event.event)

test('its parent hears of it before its children are sent there, and its clients go where there is room', (t) => {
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
  // Who was asked at first has said nothing.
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

test('where nobody has room the client stays, and the operator hears why', (t) => {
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

test('the only server of a network is not drained', (t) => {
  const root = new CoreAtHand({ disk: undefined })
  root.turn({ type: 'start' })
  t.regex(effectsOf(root.turn(drain), 'answer-operator')[0]?.info ?? '', /the only server/)
  t.false(root.core.drainProgress.isOn)
  t.false(root.core.status().draining)
})
