/** Replies to a client that does not read must not pile up at its server. */
import { asSessionToken } from '@jwp/protocol'
import test from 'ava'
import { ann, CoreAtHand } from './support/core-at-hand.js'

test('a client that keeps subscribing without reading replies is paused until it reads', (t) => {
  const at = new CoreAtHand()
  const types = (): string[] => at.effects.map(({ type }) => type).filter((type) => /client$/.test(type))
  at.turn({ type: 'start' })
  const freshToken = asSessionToken('0'.repeat(32))
  at.turn({ type: 'client-opened', client: ann, freshToken, dialect: 'lines' })
  at.say({ command: 'LOGIN', username: 'anonymous', features: ['topics'] })
  const subscribe = { command: 'SUBSCRIBE', filters: ['a'] }
  at.say(subscribe)
  t.deepEqual(types(), ['send-to-client'])
  at.turn({ type: 'client-blocked', client: ann })
  at.say(subscribe)
  t.deepEqual(types(), ['send-to-client', 'pause-client'])
  at.turn({ type: 'client-drained', client: ann })
  t.deepEqual(types(), ['resume-client'])
})
