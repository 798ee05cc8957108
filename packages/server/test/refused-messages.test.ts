/** With the feature `refusals`, a raw protocol client stays connected when one of its messages is refused. */
import test, { type ExecutionContext } from 'ava'
import type { RunningServer } from '@jwp/server'
import { serve, serveBelow, Talker, type Line } from './support/server-under-test.js'

const operatorToken = 'only operators know this'
const numbered = ['topics', 'ack', 'refusals']

async function forbid(server: RunningServer, filter: string): Promise<void> {
  const body = JSON.stringify({ who: 'everyone', may: 'publish', filter, verdict: 'deny' })
  const headers = { authorization: `Bearer ${operatorToken}` }
  await fetch(`http://127.0.0.1:${server.port}/access`, { method: 'POST', headers, body })
}

async function logIn(
  t: ExecutionContext,
  server: RunningServer,
  more: object = {},
): Promise<{ talker: Talker; welcome: Line }> {
  const talker = new Talker(t, server)
  const login = { command: 'LOGIN', username: 'anonymous', broadcasts: false, ...more }
  return { talker, welcome: await talker.ask(login) }
}

const say = (talker: Talker, id: number | undefined, topic: string, more: object = {}): void =>
  talker.say({ command: 'ACTIVITY_MESSAGE', id, topic, activity: { text: `${topic} ${id}` }, ...more })

/** Returns the texts received before the text `last`. */
async function heardUpTo(talker: Talker, last: string): Promise<unknown[]> {
  const heard: unknown[] = []
  for (;;) {
    const { activity } = await talker.next()
    const { text } = activity as Line
    if (text === last) return heard
    heard.push(text)
  }
}

async function acknowledged(talker: Talker, id: number): Promise<void> {
  for (;;) {
    const line = await talker.next()
    if (line['command'] !== 'ACTIVITY_ACK') throw new Error(JSON.stringify(line))
    if (line['id'] === id) return
  }
}

test('a refusal names the message, which is not delivered, and later messages wait for its id', async (t) => {
  const server = await serve(t, { operatorToken })
  await forbid(server, 'news')
  const { talker: reader } = await logIn(t, server, { features: ['topics'], subscribe: ['#'] })
  const { talker } = await logIn(t, server, { features: numbered })
  say(talker, 1, 'a')
  await acknowledged(talker, 1)
  for (const [id, topic] of [
    [2, 'news'],
    [3, 'b'],
    [4, 'news'],
    [5, 'c'],
  ] as const)
    say(talker, id, topic)
  const info = 'the activity was not published: anonymous may not publish to "news"'
  for (const id of [2, 4])
    t.deepEqual(await talker.next(), { command: 'NOT_PUBLISHED', id, reason: 'forbidden', info })
  talker.say({ command: 'WITHDRAW', id: 2 })
  await acknowledged(talker, 3)
  talker.say({ command: 'WITHDRAW', id: 4 })
  await acknowledged(talker, 5)
  t.deepEqual(await heardUpTo(reader, 'c 5'), ['a 1', 'b 3'])
})

test('a message that is too large to retain, or cannot be retained, is refused alone', async (t) => {
  const server = await serve(t, { retainedBytes: 1_000 })
  const { talker } = await logIn(t, server, { features: numbered })
  const long = { retain: true, activity: { text: 'x'.repeat(2_000) } }
  say(talker, 1, 'a', long)
  t.like(await talker.next(), { command: 'NOT_PUBLISHED', id: 1, reason: 'no-room' })
  say(talker, 1, 'a', { retain: 'yes' })
  t.like(await talker.next(), { command: 'NOT_PUBLISHED', id: 1, reason: 'malformed' })
  say(talker, 1, 'a/+')
  t.like(await talker.next(), { command: 'NOT_PUBLISHED', id: 1, reason: 'malformed' })
  talker.say({ command: 'WITHDRAW', id: 1 })
  await acknowledged(talker, 1)
  say(talker, 1, 'a', long)
  await acknowledged(talker, 1)
  talker.say({ command: 'WITHDRAW' })
  t.is((await talker.next())['command'], 'INVALID_MESSAGE')
})

test('a client without message ids also gets the refusal, and continues', async (t) => {
  const server = await serve(t, { operatorToken })
  await forbid(server, 'news')
  const { talker: reader } = await logIn(t, server, { features: ['topics'], subscribe: ['#'] })
  const { talker } = await logIn(t, server, { features: ['topics', 'refusals'] })
  say(talker, undefined, 'news')
  const answer = await talker.next()
  t.deepEqual(Object.keys(answer), ['command', 'reason', 'info'])
  say(talker, undefined, 'a', { activity: { text: 'end' } })
  t.deepEqual(await heardUpTo(reader, 'end'), [])
})

test('a published message cannot be withdrawn', async (t) => {
  const server = await serve(t)
  const { talker: reader } = await logIn(t, server, { features: ['topics'], subscribe: ['#'] })
  const { talker } = await logIn(t, server, { features: numbered })
  say(talker, 1, 'a')
  talker.say({ command: 'WITHDRAW', id: 1 })
  say(talker, 2, 'b')
  await acknowledged(talker, 2)
  t.deepEqual(await heardUpTo(reader, 'b 2'), ['a 1'])
})

test('if the server dies with the refusal, the next one checks the message again or lets it be withdrawn', async (t) => {
  const root = await serve(t, { operatorToken })
  const second = await serveBelow(t, root, { operatorToken })
  const { talker: reader } = await logIn(t, root, { features: ['topics'], subscribe: ['#'] })
  await forbid(root, 'news')
  // This request returns once the second server has applied the rule.
  await forbid(second, 'news')
  for (const isWithdrawn of [true, false]) {
    const first = await serveBelow(t, root, { operatorToken })
    await forbid(first, 'news')
    const { talker, welcome } = await logIn(t, first, { features: numbered })
    say(talker, 1, 'news')
    say(talker, 2, 'a')
    t.like(await talker.next(), { command: 'NOT_PUBLISHED', id: 1 })
    first.kill()
    const resume = { session: welcome['session'], publisher: welcome['publisher'] }
    const { talker: again, welcome: next } = await logIn(t, second, { features: numbered, resume })
    t.is(next['expect'], 1)
    if (!isWithdrawn) {
      say(again, 1, 'news')
      t.like(await again.next(), { command: 'NOT_PUBLISHED', id: 1 })
    }
    say(again, 2, 'a')
    again.say({ command: 'WITHDRAW', id: 1 })
    await acknowledged(again, 2)
    t.deepEqual(await heardUpTo(reader, 'a 2'), [])
  }
})
