/** Draining a server: what its neighbours and clients are sent, and when it may be stopped. */
import test from 'ava'
import { asClientId, asSessionToken } from '@jwp/protocol'
import type { ServerEffect } from '@jwp/server/core'
import { ManualCore } from '../../support/manual-core.js'
import { connectPacket } from '../../support/history-core.js'
import { InnerNode } from '../../support/inner-node.js'
import { effectsOf } from '../../support/component-fixture.js'

const drain = { type: 'drain', request: 7, isOn: true } as const

const reported = (effects: readonly ServerEffect[]): string[] =>
  effectsOf(effects, 'report').map(({ event }) => event.event)

test('a draining server notifies its parent before redirecting its children, and moves clients to a server with capacity', (t) => {
  const node = new InnerNode()
  const child = node.addChild()
  const client = node.logIn('anonymous', '')
  node.forgetSent()
  node.turn(drain)
  t.deepEqual(effectsOf(node.effects, 'answer-operator'), [{ type: 'answer-operator', request: 7 }])
  node.pass(5_000)
  t.like(node.sentTo(node.parent, 'REPORT').at(-1), { draining: true })
  t.is(node.sentTo(child, 'LEAVE')[0]?.to?.host, 'p')
  t.true(node.hasClosed(child))
  t.like(node.core.drainProgress, { isOn: true, isDone: false, clients: 1, children: 0 })
  // The first server that was asked to take the client has not answered.
  node.pass(300)
  const asked = effectsOf(node.effects, 'dial').filter(({ link }) => link !== node.parent)
  const refuge = asked.findLast(({ address }) => address.name === 'p')!.link
  for (const { link } of asked)
    if (link !== refuge) node.turn({ type: 'link-failed', link, why: 'refused', info: 'gone' })
  node.turn({ type: 'link-opened', link: refuge })
  t.is(node.sentTo(refuge, 'OFFER')[0]?.count, 1)
  node.receive(refuge, { type: 'OFFER_RESULT', count: 1, clients: 1 })
  t.like(effectsOf(node.effects, 'send-to-client').at(-1), { client, command: { command: 'REDIRECT' } })
  node.pass(1_000)
  t.like(node.core.drainProgress, { isDone: true, clients: 0 })
  t.true(reported(node.effects).includes('drained'))
  node.turn({ ...drain, isOn: false })
  t.like(node.core.drainProgress, { isOn: false, isDone: false })
})

test('a draining server keeps a client if no other server has capacity, and reports why', (t) => {
  const node = new InnerNode()
  node.logIn('anonymous', '')
  node.turn(drain)
  for (const { link } of effectsOf(node.effects, 'dial').filter((dialled) => dialled.link !== node.parent)) {
    node.turn({ type: 'link-opened', link })
    node.receive(link, { type: 'OFFER_RESULT', count: 0, clients: 9 })
  }
  t.like(node.core.drainProgress, {
    clients: 1,
    waitsFor: 'no other server has capacity for the remaining clients',
  })
  t.is(node.core.status().clients, 1)
})

for (const [devices, perRound] of [
  [100, 20],
  [1_500, 30],
] as const)
  test(`a drain disconnects ${devices} MQTT clients in rounds of ${perRound}, although the other server would take all`, (t) => {
    const node = new InnerNode().atNewestLevel()
    const freshToken = asSessionToken('0'.repeat(32))
    for (let k = 1; k <= devices; k++) {
      const client = asClientId(k)
      const packets = [connectPacket({ clientId: `c${k}`, sessionExpirySeconds: 0 })]
      node.turn(
        { type: 'client-opened', client, freshToken, dialect: 'mqtt' },
        { type: 'mqtt-packets', client, packets },
      )
      node.commitForwardedAtOnce()
    }
    for (let k = 0; k < 4; k++) node.commitForwardedAtOnce()
    t.is(node.core.drainProgress.clients, devices)
    node.effects.length = 0
    node.turn(drain)
    const rounds: number[] = []
    for (let step = 0; step < 1_000 && node.core.drainProgress.clients > 0; step++) {
      for (const { link } of effectsOf(node.effects.splice(0), 'dial')) {
        node.turn({ type: 'link-opened', link })
        node.receive(link, { type: 'OFFER_RESULT', count: devices, clients: 0 })
      }
      node.receive(node.parent, { type: 'HEARTBEAT', sentMs: 0, echoMs: undefined })
      const before = node.core.drainProgress.clients
      node.pass(50)
      if (node.core.drainProgress.clients < before) rounds.push(before - node.core.drainProgress.clients)
    }
    t.deepEqual(rounds, Array(devices / perRound).fill(perRound))
  })

test('the only server of a cluster cannot be drained', (t) => {
  const root = new ManualCore({ disk: undefined })
  root.turn({ type: 'start' })
  t.regex(effectsOf(root.turn(drain), 'answer-operator')[0]?.info ?? '', /the only server/)
  t.false(root.core.drainProgress.isOn)
  t.false(root.core.status().draining)
})

test('a drain redirects the 500 clients of a round over five turns', (t) => {
  const node = new InnerNode()
  for (let k = 0; k < 500; k++) node.logIn('anonymous', '', { features: [], resume: undefined })
  node.effects.length = 0
  node.turn(drain)
  const links = effectsOf(node.effects, 'dial').map(({ link }) => link)
  for (const link of links) node.turn({ type: 'link-opened', link })
  const closed: number[] = []
  const note = (): void => void closed.push(effectsOf(node.effects.splice(0), 'close-client').length)
  for (const link of links) node.receive(link, { type: 'OFFER_RESULT', count: 500, clients: 0 })
  note()
  for (let k = 0; k < 4; k++) {
    node.turn({ type: 'tick' })
    note()
  }
  t.deepEqual(closed, Array(5).fill(100))
})
