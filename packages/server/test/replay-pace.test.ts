/** A long replay gives way to live messages, but only for a moment. */
import test from 'ava'
import { asClientId } from '@jwp/protocol'
import type { ServerInput } from '@jwp/server/core'
import { LoneCore } from './support/lone-core.js'

test('a replay pauses while a live message waits for the clock, and goes on after 2 ms', (t) => {
  const lone = new LoneCore()
  const publish = lone.connect()
  const message = { command: 'ACTIVITY_MESSAGE', topic: 'a', activity: { text: 'x'.repeat(1_000) } }
  publish(...new Array<object>(1_000).fill(message))
  lone.connect()
  lone.pass(1_000)
  /** One turn, in which the clock does not answer. Returns the number of messages delivered. */
  const turn = (input: ServerInput): number =>
    [input, { type: 'turn-ended' } as const]
      .flatMap((each) => lone.core.handle(each, lone.nowMs))
      .flatMap((effect) => (effect.type === 'deliver' ? effect.events : []))
      .reduce((sum, { run }) => sum + (run?.count ?? 0), 0)
  const say = (client: number, value: Record<string, unknown>): number =>
    turn({ type: 'client-line', client: asClientId(client), value })

  t.true(say(2, { command: 'SUBSCRIBE', filters: ['a'], from: { time: 0 } }) > 0)
  t.true(turn({ type: 'tick' }) > 0)
  t.is(say(1, message), 0)
  t.is(lone.core.nextDeadlineMs(), lone.nowMs + 2)
  lone.nowMs += 2
  t.true(turn({ type: 'tick' }) > 0)
})
