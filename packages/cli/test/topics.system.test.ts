/** `jwp sub`, `jwp pub` and `jwp client --topic`, on a real server. */
import test, { type ExecutionContext } from 'ava'
import { freePorts } from '@jwp/transport'
import { JwpSession } from './support/jwp-session.js'

async function oneServer(t: ExecutionContext, flags = ''): Promise<[JwpSession, number]> {
  const jwp = new JwpSession()
  t.teardown(() => jwp.close())
  const [port, clock] = await freePorts(2)
  await jwp.startUntil(`server -lp ${port} --clock localhost:${clock}${flags}`, /became root/)
  return [jwp, port!]
}

test.serial('jwp sub and jwp client --topic print only messages of matching topics', async (t) => {
  const [jwp, port] = await oneServer(t)
  const people = jwp.run(`sub team/# lobby -rp ${port} --count 3`)
  const programs = jwp.run(`sub team/+ -rp ${port} --json --count 2`)
  const talking = jwp.run(`client -rp ${port} --topic team/red --count 3`, {}, '{"text":"first"}\n')
  // The subscribers may not be ready yet, so keep publishing until they have all exited.
  let isOver = false
  const over = Promise.all([people, programs, talking]).finally(() => (isOver = true))
  for (let n = 1; !isOver; n++) {
    const lines = `{"n":${n}}\n{"text":"bye"}\n`
    t.is((await jwp.run(`pub team/red - -rp ${port}`, {}, lines)).exitCode, 0)
    t.is((await jwp.run(`pub elsewhere nobody -rp ${port}`)).exitCode, 0)
  }
  const [shown, json, talked] = await over
  t.deepEqual([shown.exitCode, json.exitCode, talked.exitCode], [0, 0, 0])
  t.regex(shown.stdout, /^\d\d:\d\d:\d\d team\/red anonymous \S+/)
  t.is(shown.stdout.trim().split('\n').length, 3)
  const [one] = json.stdout
    .split('\n')
    .map((line) => (line === '' ? undefined : (JSON.parse(line) as object)))
  t.like(one, { topic: 'team/red', user: 'anonymous' })
  t.notRegex(shown.stdout + json.stdout + talked.stdout, /nobody/)
})

test.serial('jwp sub prints retained messages, and replays history with --last or --from', async (t) => {
  const [jwp, port] = await oneServer(t)
  const said = {
    'lamp on --retain': '',
    'lamp off --retain': '',
    'room -': '{"text":"one"}\n{"text":"two"}\n',
  }
  for (const [what, lines] of Object.entries(said))
    t.is((await jwp.run(`pub ${what} -rp ${port}`, {}, lines)).exitCode, 0)
  const hear = async (flags: string): Promise<string[]> => {
    const { stdout } = await jwp.run(`sub # -rp ${port} --json ${flags}`)
    return stdout
      .trim()
      .split('\n')
      .map((line) => {
        const { activity, ...about } = JSON.parse(line) as Record<string, unknown> & {
          activity: { text: string }
        }
        const how = ['retained', 'replayed'].filter((word) => about[word] === true)
        return [...how, activity.text].join(' ')
      })
  }
  t.deepEqual(await hear('--count 1'), ['retained off'])
  t.deepEqual(await hear('--last 2 --count 3'), ['replayed one', 'replayed two', 'retained off'])
  t.deepEqual(await hear('--from 10min --count 4'), [
    'replayed on',
    'replayed off',
    'replayed one',
    'replayed two',
  ])
})

test.serial(
  'jwp sub --device prints the messages that it missed while offline, until --forget',
  async (t) => {
    const [jwp, port] = await oneServer(t)
    const say = async (...texts: string[]): Promise<void> => {
      const lines = texts.map((text) => `${JSON.stringify({ text })}\n`).join('')
      t.is((await jwp.run(`pub team/red - -rp ${port}`, {}, lines)).exitCode, 0)
    }
    const secret = /with the secret (\S+)/.exec((await jwp.run(`client -rp ${port} -u ann`)).stderr)![1]!
    const hear = async (device: string, more: string): Promise<string[]> => {
      const { stdout, exitCode } = await jwp.run(
        `sub team/# -rp ${port} -u ann --device ${device} --json ${more}`,
        { JWP_CLIENT_SECRET: secret },
      )
      t.is(exitCode, 0)
      const lines = stdout.split('\n').filter((line) => line !== '')
      return lines.map((line) => (JSON.parse(line) as { activity: { text: string } }).activity.text)
    }
    await say('one')
    for (const device of ['phone', 'laptop']) t.deepEqual(await hear(device, '--last 1 --count 1'), ['one'])
    await say('two', 'three')
    t.deepEqual(await hear('phone', '--count 1'), ['two'])
    t.deepEqual(await hear('laptop', '--count 2'), ['two', 'three'], 'it has missed both itself')
    await say('four')
    t.deepEqual(await hear('phone', '--count 2'), ['three', 'four'])
    t.deepEqual(await hear('laptop', '--forget'), [])
    await say('five')
    t.deepEqual(await hear('laptop', '--last 2 --count 2'), ['four', 'five'], 'it begins anew')
    const unread = jwp.start(`sub team/# -rp ${port} -u ann --device phone`, { JWP_CLIENT_SECRET: secret })
    unread.child.stdout!.destroy()
    await unread.ended
    t.deepEqual(await hear('phone', '--count 1'), ['five'], 'what could not be printed comes again')
  },
)

test.serial('jwp sub reports a topic that it may not read, and exits with code 4', async (t) => {
  const [jwp, port] = await oneServer(t)
  const { exitCode, stderr } = await jwp.run(`sub team/red $user/ann -rp ${port}`)
  t.is(exitCode, 4)
  t.regex(
    stderr,
    /anonymous may not read \$user\/ann\n.*log in \(-u, -s\) as a user with subscribe permission/,
  )
})

test.serial('jwp pub --json prints the log position of each message', async (t) => {
  const [jwp, port] = await oneServer(t)
  const one = JSON.parse((await jwp.run(`pub team/red hello -rp ${port} --json`)).stdout) as { index: number }
  t.deepEqual(Object.keys(one), ['epoch', 'index', 'timestamp', 'cursor'])
  const { stdout } = await jwp.run(`pub team/red - -rp ${port} --json`, {}, '{"n":1}\n{"n":2}\n')
  const [two, three] = stdout.split('\n').map((line) => line && (JSON.parse(line) as { index: number }).index)
  t.true(one.index < Number(two) && Number(two) < Number(three))
})

test.serial('an invalid topic, filter or message is rejected before connecting', async (t) => {
  const jwp = new JwpSession()
  t.teardown(() => jwp.close())
  for (const [typed, says] of [
    ['sub a/#/b', /invalid filter "a\/#\/b": in a filter, # must be the last level/],
    ['pub team/# hello', /invalid topic "team\/#": a topic must not contain \+ or #/],
    ['pub team/red {"text"', /neither plain text nor a JSON object/],
    ['client -rp 1 --topic a+', /invalid topic "a\+"/],
    ['sub', /filter/],
    ['sub a --from yesterday', /expected a date such as .* or an age such as 10min, not "yesterday"/],
    ['sub a --from 2999-01-01', /2999-01-01 is in the future/],
    ['sub a --from 1h --last 3', /--last and --from cannot be used together/],
  ] as const) {
    const { exitCode, stderr } = await jwp.run(typed)
    t.is(exitCode, 2, typed)
    t.regex(stderr, says)
  }
})

test.serial('jwp pub reports a refused line, publishes the others and exits with 1', async (t) => {
  const [jwp, port] = await oneServer(t, ' --retained-bytes 1000')
  t.is((await jwp.run(`access deny publish news -rp ${port}`)).exitCode, 0)
  const long = JSON.stringify({ text: 'x'.repeat(2_000) })
  const lines = `{"text":"one"}\n${long}\n{"text":"three"}\n`
  const published = await jwp.run(`pub room - --retain --json -rp ${port}`, {}, lines)
  t.is(published.exitCode, 1)
  t.regex(published.stderr, /^line 2: the activity was not published: retained messages would take \d+ bytes/)
  t.is(published.stdout.trim().split('\n').length, 2)
  for (const command of [`pub news hello -rp ${port}`, `client --topic news -rp ${port}`]) {
    const { exitCode, stderr } = await jwp.run(command, {}, '{"text":"hello"}\n')
    t.is(exitCode, 1)
    t.regex(stderr, /the activity was not published: anonymous may not publish to "news"\n$/)
  }
})

test.serial('--raw publishes and prints payloads byte for byte', async (t) => {
  const [jwp, port] = await oneServer(t)
  t.is((await jwp.run(`pub lamp {ON --raw -rp ${port}`)).exitCode, 0)
  t.is((await jwp.run(`pub lamp - --raw -rp ${port}`, {}, 'two\nlines')).exitCode, 0)
  t.is((await jwp.run(`pub lamp - --raw -rp ${port}`, {}, '{"t": 21.0}')).exitCode, 0)
  const { stdout } = await jwp.run(`sub lamp --raw --last 3 --count 3 -rp ${port}`)
  t.is(stdout, '{ON\ntwo\nlines\n{"t": 21.0}\n')
  t.is((await jwp.run(`sub lamp --raw --json -rp ${port}`)).exitCode, 2)
})

test.serial('numbers beyond 53 bits are published and printed as they were written', async (t) => {
  const [jwp, port] = await oneServer(t)
  const json = '{"id":1234567890123456789}'
  t.is((await jwp.run(`pub ids - -rp ${port}`, {}, `${json}\n`)).exitCode, 0)
  const headers = { 'content-type': 'application/json' }
  t.true(
    (await fetch(`http://localhost:${port}/publish?topic=ids`, { method: 'POST', headers, body: json })).ok,
  )
  for (const command of ['history ids', 'history ids --json', 'sub ids --last 2 --count 2 --raw']) {
    const { stdout } = await jwp.run(`${command} -rp ${port}`)
    t.is(stdout.split('{"id":1234567890123456789').length, 3, stdout)
  }
  const broadcast = await jwp.run(`client -rp ${port}`, {}, `${json}\n`)
  t.is(broadcast.exitCode, 1)
  t.regex(broadcast.stderr, /1234567890123456789 would be rounded/)
})
