/** A rule that arrives between a device's request for a durable filter and the reply. */
import { asPublisherId } from '@jwp/protocol'
import test from 'ava'
import type { ServerEffect } from '@jwp/server/core'
import { Hop, verifierOf } from './support/hop-in-a-tree.js'

const rule = { who: 'everyone', may: 'subscribe', filter: 'room', knows: [] } as const

test('a filter whose permission is withdrawn delivers again once it is restored', (t) => {
  const hop = new Hop()
  hop.learns({ username: 'ann', salt: 'aa', verifier: verifierOf('horse', 'aa') })
  const client = hop.logIn('ann', 'horse', { features: ['resume', 'topics'], device: 'phone' })
  hop.logsWhatWentUp()
  const say = (value: object): unknown => hop.turn({ type: 'client-line', client, value })
  say({ command: 'SUBSCRIBE', filters: ['room'], durable: true })
  hop.learns({ ...rule, verdict: 'deny' })
  hop.logsWhatWentUp()
  t.deepEqual(
    hop.answers.slice(-2).map(({ command }) => command),
    ['UNSUBSCRIBED', 'SUBSCRIBED'],
  )
  hop.learns({ ...rule, verdict: 'default', knows: [[asPublisherId('other'), 2]] })
  say({ command: 'ACTIVITY_MESSAGE', topic: 'room', activity: { text: 'hello' } })
  hop.logsWhatWentUp()
  t.regex(hop.delivered.join(''), /"text":"hello"/)
})

test('an operator is notified when a stricter concurrent change overrides its own', (t) => {
  const hop = new Hop()
  const change = { ...rule, verdict: 'default' } as const
  const answers = (): ServerEffect[] => hop.effects.filter(({ type }) => type === 'answer-operator')
  hop.turn({ type: 'change-access', request: 1, change })
  hop.learns({ ...rule, verdict: 'deny' })
  hop.logsWhatWentUp()
  t.regex(JSON.stringify(answers()), /"info":"a concurrent, stricter change .*deny.* won/)
  hop.turn({ type: 'change-access', request: 2, change })
  hop.logsWhatWentUp()
  t.deepEqual(answers().slice(1), [{ type: 'answer-operator', request: 2, index: 4 }])
})
