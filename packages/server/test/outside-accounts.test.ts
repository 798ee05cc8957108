/** External accounts: which logins are checked outside, what the answer carries, and when it expires. */
import type { ClientId, SessionRule } from '@jwp/protocol'
import { encodeJsonLines, type ServerInputOf } from '@jwp/server/core'
import { platform } from './support/pieces.js'
import test from 'ava'
import { Hop, verifierOf } from './support/hop-in-a-tree.js'

type Answer = ServerInputOf<'accounts-answered'>['answer']

const outside = (): Hop => new Hop({ outsideAccounts: true })

/** Answers the last request and returns it; undefined if there was none. */
function answer(hop: Hop, said: Partial<Extract<Answer, { ok: true }>> | Answer | 'nothing') {
  const asked = hop.effects.findLast((effect) => effect.type === 'ask-accounts')
  if (asked?.type !== 'ask-accounts') return undefined
  const { job, question } = asked
  const right = { ok: true, username: question.username ?? 'ann', rules: [], validMs: undefined } as const
  if (said === 'nothing') hop.turn({ type: 'job-failed', job, info: 'they are away' })
  else hop.turn({ type: 'accounts-answered', job, answer: { ...right, ...said } as Answer })
  return question
}

const lastInfo = (hop: Hop): unknown => (hop.answers.at(-1) as { info?: string }).info
const lastCommand = (hop: Hop): unknown => hop.answers.at(-1)?.command

const features = ['resume', 'topics', 'refusals']

function logIn(hop: Hop, said: Parameters<typeof answer>[1]): ClientId {
  const client = hop.logIn('ann', 'horse', { features })
  answer(hop, said)
  return client
}

test('an unregistered name is checked with the external source, and registration is disabled', (t) => {
  const hop = outside()
  hop.logIn('ann', 'horse')
  t.deepEqual(answer(hop, {}), {
    ...{ username: 'ann', secret: 'horse', token: undefined, address: undefined },
  })
  t.is(lastInfo(hop), 'logged in as user ann')
  logIn(hop, { ok: false, info: 'your account is locked' })
  t.deepEqual(hop.answers.at(-1), {
    command: 'LOGIN_FAILED',
    info: 'your account is locked',
    code: 'bad-credentials',
  })
  logIn(hop, 'nothing')
  t.is(lastInfo(hop), 'not decided: they are away, try again')
  const client = hop.logIn('anonymous', '')
  hop.turn({ type: 'client-line', client, value: { command: 'REGISTER', username: 'bob', secret: 'x' } })
  t.is(lastInfo(hop), 'bob was not registered: the accounts of this cluster are kept elsewhere')
})

test('a name that is registered in the cluster keeps its own secret', (t) => {
  const hop = outside()
  hop.learns({ username: 'ann', salt: 'aa', verifier: verifierOf('cat', 'aa') })
  hop.logIn('ann', 'cat')
  t.is(lastInfo(hop), 'logged in as user ann')
  hop.logIn('ann', 'horse')
  t.is(lastInfo(hop), 'wrong secret for ann')
  t.is(answer(hop, {}), undefined, 'the external source was not queried')
  hop.logIn('', '', { username: undefined, secret: undefined, token: 'abc' })
  t.deepEqual(answer(hop, { username: 'ann' })?.token, 'abc')
  t.is(lastInfo(hop), 'ann is registered in this cluster: log in with its password')
})

test('a token supplies the username, which must be valid', (t) => {
  const hop = outside()
  const token = { username: undefined, secret: undefined, token: 'abc', features: [], resume: undefined }
  hop.logIn('', '', token)
  answer(hop, { username: 'b\u200bob' })
  t.regex(String(lastInfo(hop)), /invisible characters/)
  hop.logIn('', '', token)
  answer(hop, { username: 'bob' })
  hop.logsWhatWentUp()
  t.like(hop.answers.at(-1), { command: 'LOGIN_SUCCESS', username: 'bob' })

  const own = new Hop()
  own.logIn('', '', token)
  t.regex(String(lastInfo(own)), /accepts no tokens/)
  own.logIn('', '', { ...token, token: 'x'.repeat(65_537) })
  t.deepEqual(own.answers.at(-1), {
    command: 'INVALID_MESSAGE',
    info: 'a token has at most 65536 bytes',
    code: 'malformed',
  })
})

test('rules that come with a login apply only to that session', (t) => {
  const hop = outside()
  const rules: SessionRule[] = [
    { may: 'publish', filter: 'news/#', verdict: 'deny' },
    { may: 'subscribe', filter: 'secret', verdict: 'deny' },
  ]
  const bound = logIn(hop, { rules })
  const free = hop.logIn('bob', 'horse', { features, resume: undefined })
  answer(hop, {})
  hop.logsWhatWentUp()
  const say = (client: ClientId, value: object): void => {
    hop.turn({ type: 'client-line', client, value })
  }
  say(bound, { command: 'SUBSCRIBE', filters: ['secret', 'news/#', '#'] })
  t.like(hop.answers.at(-1), { command: 'SUBSCRIBED', filters: ['news/#', '#'], denied: ['secret'] })
  say(free, { command: 'SUBSCRIBE', filters: ['secret'] })
  t.like(hop.answers.at(-1), { command: 'SUBSCRIBED', filters: ['secret'] })

  say(free, { command: 'ACTIVITY_MESSAGE', topic: 'secret', activity: { text: 'psst' } })
  say(free, { command: 'ACTIVITY_MESSAGE', topic: 'news/a', activity: { text: 'new' } })
  hop.logsWhatWentUp()
  const taken = (client: ClientId): string[] =>
    hop.effects.flatMap((effect) =>
      effect.type === 'deliver' && effect.clients.includes(client)
        ? (Buffer.concat(encodeJsonLines(effect.events, platform))
            .toString()
            .match(/psst|new"/g) ?? [])
        : [],
    )
  t.deepEqual(taken(free), ['psst'])
  t.deepEqual(taken(bound), ['new"'], 'a wildcard delivers no denied topic')
  say(bound, { command: 'ACTIVITY_MESSAGE', topic: 'news/a', activity: { text: 'no' } })
  t.regex(String(lastInfo(hop)), /ann may not publish to "news\/a"/)
})

test('a login ends at its expiry time unless it is renewed', (t) => {
  const hop = outside()
  const client = logIn(hop, { validMs: 1_000 })
  hop.pass(900)
  t.is(lastCommand(hop), 'LOGIN_SUCCESS')
  const value = { command: 'LOGIN', username: 'ann', secret: 'horse', features: ['resume'] }
  hop.turn({ type: 'client-line', client, value })
  answer(hop, { validMs: 1_000 })
  hop.pass(900)
  t.is(lastCommand(hop), 'LOGIN_SUCCESS')
  hop.pass(100)
  t.is(lastInfo(hop), 'not decided: your login has ended, log in again')
  t.true(hop.effects.some((effect) => effect.type === 'close-client' && effect.client === client))
})

test('a secret that is sent with a token is not checked', (t) => {
  const hop = outside()
  hop.logIn('ann', 'guess', { token: 'x' })
  t.like(answer(hop, {}), { secret: undefined, token: 'x' })
})
