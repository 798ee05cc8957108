/** Inbox topics as raw protocol clients see them: their own, other users', and malformed ones. */
import test, { type ExecutionContext } from 'ava'
import { serve, serveBelow, Talker, type Line } from './support/server-under-test.js'

async function logIn(
  t: ExecutionContext,
  server: { port: number },
  more: object = {},
): Promise<[Talker, Line]> {
  const talker = new Talker(t, server)
  const login = { command: 'LOGIN', username: 'anonymous', features: ['topics', 'resume'], ...more }
  const welcome = await talker.ask(login)
  t.is(welcome['command'], 'LOGIN_SUCCESS')
  return [talker, welcome]
}

const inboxFrom = ({ publisher }: Line): string => `$session/${String(publisher).slice(0, 32)}`

async function take(talker: Talker, command: string): Promise<Line> {
  for (;;) {
    const line = await talker.next()
    if (line['command'] === command) return line
  }
}

test("a request for another user's inbox is refused at every endpoint, and delivers nothing", async (t) => {
  const root = await serve(t)
  const [owner, welcome] = await logIn(t, root)
  const inbox = inboxFrom(welcome)
  const stolen = [`${inbox}/#`, inbox, '$user/ann', '$user/anonymous/#']
  const [early] = await logIn(t, root, { subscribe: ['#', ...stolen] })
  t.deepEqual((await take(early, 'UNSUBSCRIBED'))['filters'], stolen)
  const [late] = await logIn(t, await serveBelow(t, root))
  late.say({ command: 'SUBSCRIBE', filters: ['#', ...stolen] })
  t.like(await take(late, 'SUBSCRIBED'), { filters: ['#'], denied: stolen })
  owner.say({ command: 'SUBSCRIBE', filters: [`${inbox}/#`] })
  t.like(await take(owner, 'SUBSCRIBED'), { filters: [`${inbox}/#`] })
  for (const topic of [`${inbox}/a`, '$user/ann', '$user/anonymous', 'end'])
    early.say({ command: 'ACTIVITY_MESSAGE', topic, activity: {} })
  t.is((await take(owner, 'ACTIVITY_BROADCAST'))['topic'], `${inbox}/a`)
  for (const [k, thief] of [early, late].entries()) {
    t.is((await take(thief, 'ACTIVITY_BROADCAST'))['topic'], 'end')
    thief.say({ command: 'SUBSCRIBE', filters: stolen, from: { last: 10 } })
    t.deepEqual((await take(thief, 'SUBSCRIBED'))['denied'], stolen)
    thief.say({ command: 'ACTIVITY_MESSAGE', topic: `later/${k}`, activity: {} })
    t.is((await take(thief, 'ACTIVITY_BROADCAST'))['topic'], `later/${k}`, 'nothing is replayed to it')
  }
})

test('an inbox without an owner is refused, without affecting other clients', async (t) => {
  const server = await serve(t)
  const [other] = await logIn(t, server, { subscribe: ['fine'] })
  const names = ['$session/', '$user', '$user//a', '$session', '$sessions/a']
  for (const command of [
    ...names.map((topic) => ({ command: 'ACTIVITY_MESSAGE', topic, activity: {} })),
    ...[...names, '$user/+', '$session/#', '$session/+/answer/#'].map((filter) => ({
      command: 'SUBSCRIBE',
      filters: [filter],
    })),
  ]) {
    const [talker] = await logIn(t, server)
    talker.say(command)
    t.regex(
      String((await take(talker, 'INVALID_MESSAGE'))['info']),
      /one owner|reserved/,
      JSON.stringify(command),
    )
    await talker.untilClosed()
  }
  other.say({ command: 'ACTIVITY_MESSAGE', topic: 'fine', activity: {} })
  t.is((await take(other, 'ACTIVITY_BROADCAST'))['topic'], 'fine')
})
