/** `jwp clients` and `jwp topics` against real servers, and the older commands that must agree with them. */
import { once } from 'node:events'
import { register } from '@jwp/client'
import type { ClientAnswer, ClientPage, TopicPage } from '@jwp/protocol/internal'
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { callApi, operatorFlags } from '../support/operator-api.js'
import { RawMqtt } from '../support/raw-mqtt.js'
import { RealCluster } from '../support/real-cluster.js'
import { libraryAt, mqttAt } from '../support/request-clients.js'

const ann = { username: 'ann', secret: 'a long password' }
const persistent = { properties: { sessionExpiryInterval: 600 } }

/** Runs commands against the server at `port`. The words of `line` are split at spaces, those of `more` are not. */
function commandsAt(cluster: RealCluster, port: number) {
  const run = async (line: string, ...more: string[]) => {
    const [command = '', ...words] = line.split(' ')
    const argv = [command, '-rp', String(port), ...operatorFlags, ...words, ...more]
    const { child } = cluster.start(command, 0, argv, { JWP_AS: 'default-name' })
    const output = { stdout: '', stderr: '' }
    for (const name of ['stdout', 'stderr'] as const)
      child[name]!.on('data', (text) => (output[name] += String(text)))
    const [code] = (await once(child, 'close')) as [number]
    return { code, ...output }
  }
  /** The exit code and both streams. */
  const jwp = async (line: string, ...more: string[]): Promise<string> => {
    const { code, stdout, stderr } = await run(line, ...more)
    return `${code} ${stdout}${stderr}`
  }
  const json = async <Answer>(line: string): Promise<Answer> =>
    JSON.parse((await run(line, '--json')).stdout) as Answer
  return { run, jwp, json }
}

/** Starts two servers. Commands go to a, and clients connect to b. */
async function setUp(t: ExecutionContext) {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  const { port: a } = await cluster.startServer('a', undefined, ['--name', 'a', ...operatorFlags])
  const { port: b } = await cluster.startServer('b', 'a', ['--name', 'b', ...operatorFlags])
  await register({ servers: [`localhost:${b}`], ...ann })
  return { cluster, a, b, ...commandsAt(cluster, a) }
}

test.serial('anonymous clients, unsent messages and pending messages are counted correctly', async (t) => {
  const { a, b, run, jwp, json } = await setUp(t)
  await mqttAt(t, b, 'home/#', { clientId: 'lamp' })
  t.deepEqual(await run('users'), {
    code: 0,
    stdout: 'no users online\n',
    stderr: '1 anonymous connection not shown: see "jwp clients"\n',
  })
  t.deepEqual(await json('users'), { sessions: [], silent: [] })
  t.regex(
    await jwp('clients'),
    /^0 ID +USER +PROTO +ADDRESS +SERVER +AGE +SUBS +IN FLIGHT +LAG\nlamp +anonymous +mqtt +127.0.0.1 +b +\d+[sm] +1 +0 +0\n$/,
  )

  const phone = await libraryAt(t, b, { ...ann, device: 'phone' })
  await phone.subscribe('notes', { durable: true }).ready
  await phone.close()
  const slow = new RawMqtt(t, b, 5)
  const login = { username: ann.username, password: Buffer.from(ann.secret) }
  await slow.connect({ clientId: 'slow', ...login, properties: { receiveMaximum: 24 } })
  await slow.subscribe('load', { qos: 1 })
  const sender = await libraryAt(t, a)
  for (const topic of ['load', 'unrelated'])
    await Promise.all(Array.from({ length: 1_000 }, (_, k) => sender.send({ k }, { topic })))
  for (let k = 0; k < 3; k++) await sender.send({ k }, { topic: 'notes' })
  await eventually('b has all messages', async () => {
    const { topics } = await callApi<TopicPage>(b, '/topics?filter=notes')
    return topics[0]?.messages === 3
  })
  t.regex(await jwp('clients --lagging'), /LAG\nslow +ann +mqtt .* 1 +24 +976\n$/)
  t.regex(await jwp('users'), /^0 ann +slow .* 976 messages behind\n/)
  t.regex(await jwp('clients why slow load'), /^0 later: .*\n {2}window-full: its window of 24 /)
  t.regex(await jwp('users show ann'), /phone +away since \S+ +3 messages pending\n/)
  t.regex(await jwp('clients --offline'), /LAG\nphone +ann +json +- +- +offline .* 3\n$/)
})

test.serial('lists are filtered, sorted and paged, and name the servers that did not answer', async (t) => {
  const { cluster, a, b, run, jwp, json } = await setUp(t)
  for (const [k, port] of [a, b, b].entries()) await mqttAt(t, port, `dev/${k}`, { clientId: `lamp-${k}` })
  await libraryAt(t, b, { ...ann, device: 'phone' })
  const idsOf = async (flags: string) =>
    (await json<ClientPage>(`clients ${flags}`)).clients.map(({ id }) => id).join()
  t.is(await idsOf('list --reverse --all --limit 1'), 'phone,lamp-2,lamp-1,lamp-0')
  t.is(await idsOf('--server b --protocol mqtt --sort age --reverse'), 'lamp-2,lamp-1')
  t.is(await idsOf('--search LAMP --topic dev/1 --include-offline'), 'lamp-1')
  t.is(await idsOf('--user ann'), 'phone')
  const [, cursor] = /^3 of 4 clients; add --all .* --cursor (\S+) /.exec(
    (await run('clients --limit 3')).stderr,
  )!
  t.is(await idsOf(`--cursor ${cursor}`), 'phone')

  t.regex(await jwp('retention set dev/1 --messages 5'), /^0 /)
  const sensor = new RawMqtt(t, a, 5)
  await sensor.connect()
  await sensor.publish('dev/1', 'on', { retain: true })
  await sensor.publish('dev/1', 'off')
  await sensor.publish('dev/2', Buffer.alloc(4_096, 255))
  const listing = await jwp('topics dev/#')
  t.regex(listing, /\ndev\/1 +2 +\d+ B +\d+[sm] +off +on +5 msgs +1\n/)
  t.regex(listing, /\ndev\/2 +1 .* 0xf+… \(4 KiB\) +- +default +1\n$/)
  t.like(await json('topics dev/+ --sort bytes --limit 1'), { topics: [{ topic: 'dev/2' }], total: 2 })
  t.like(await json('topics dev/+ --reverse --limit 1 --all'), {
    topics: [{ topic: 'dev/2' }, { topic: 'dev/1' }],
  })
  t.is(await jwp('topics nothing/#'), '0 no topics\n')

  cluster.server('b').child.kill('SIGSTOP')
  const [clients, topics] = await Promise.all([run('clients --json'), run('topics')])
  t.like(JSON.parse(clients.stdout), { unanswered: [{ server: 'b' }] })
  for (const { code, stderr } of [clients, topics])
    t.regex(`${code} ${stderr}`, /^0 warning: b did not answer/)
})

test.serial('jwp clients show, why and kick work for a client with an unusual id', async (t) => {
  const { b, run, jwp, json } = await setUp(t)
  const id = '-hall lamp'
  const will = { topic: 'gone', payload: Buffer.from('bye\u001b[2J\n\u202e'), qos: 1, retain: false } as const
  await mqttAt(t, b, 'home/+/light', { clientId: id, will, ...persistent })
  const shown = await jwp('clients show --', id)
  t.regex(shown, /\nfilters +home\/\+\/light \(QoS 1, durable\)\nwill +gone \(QoS 1\)\n/)
  const why = (topic: string) => jwp('clients why --', id, topic)
  t.regex(await why('home/hall/light'), /^0 yes: /)
  t.regex(await why('home/hall/lights'), /^0 no: .*\n.*the nearest is "home\/\+\/light"/)
  await jwp('access deny subscribe home/safe/#')
  t.regex(await why('home/safe/light'), /^0 no: .*\n {2}acl: .*everyone.*"home\/safe\/#"/)
  t.regex(
    await jwp('clients kick --reason stuck --as bob --', id),
    /^0 done: disconnected "-hall lamp" from b /,
  )
  t.regex(await jwp('clients show --', id), /\nstate +offline since [^]*\nlast disconnect +kicked: /)
  t.regex(await why('home/hall/light'), /^0 later: .*\n {2}offline: /)
  t.regex(await jwp('clients kick --', id), /^1 error: "-hall lamp" is not connected/)

  await mqttAt(t, b, 'a', { clientId: 'twin' })
  await libraryAt(t, b, { ...ann, device: 'twin' })
  t.regex(
    await jwp('clients kick twin'),
    /^2 ID .* CONNECTION\n(twin .*\n){2}error: "twin" is ambiguous.*\ntry: .*--user/,
  )
  t.is((await json<{ candidates: unknown[] }>('clients show twin')).candidates.length, 2)
  t.like(await json('clients why twin a --user anonymous'), { verdict: 'yes' })
  const { client } = await json<ClientAnswer>('clients show twin --user anonymous')
  t.like(await json(`clients kick ${client.connection}`), { client: { username: 'anonymous' } })
  t.regex(
    await jwp('log --admin'),
    /bob: clients kick .*hall lamp.*: stuck\n.*default-name: clients kick twin/,
  )

  const odd = await mqttAt(t, b, 'odd/\u202e', { clientId: 'odd\u202e', will })
  await odd.publish('odd/\u202e', will.payload)
  await odd.next()
  for (const line of ['clients', 'topics', 'clients show odd\u202e', 'clients why odd\u202e odd/\u202e'])
    for (const { stdout } of await Promise.all([run(line), run(line, '--json')])) {
      t.true(stdout.includes('\\u202e'), line)
      t.notRegex(stdout.replaceAll('\n', ''), /[\p{Cc}\p{Cf}]/u, line)
    }
})

test.serial('invalid arguments to jwp clients and jwp topics get a clear error', async (t) => {
  const { jwp } = await setUp(t)
  for (const [line, expected] of [
    ['clients lamp', /^2 error: unknown action "lamp"/],
    ['clients list lamp', /^2 error: "list" takes no id/],
    ['clients show', /^2 error: "show" requires an id/],
    ['clients kick hall lamp', /^2 error: "kick" takes one id/],
    ['clients why lamp', /^2 error: "why" requires a topic/],
    ['clients why lamp a/+', /^2 error: a topic must not contain/],
    ['clients kick lamp --server b', /^2 error: --server applies only to "list"/],
    ['clients show lamp --as bob', /^2 error: --as applies only to "kick"/],
    ['clients --offline --include-offline', /^2 error: /],
    ['clients --limit 0', /^2 error: .*limit/],
    ['clients --cursor abc', /^2 error: invalid cursor/],
    ['clients --server z', /^1 error: there is no server "z"/],
    ['clients show nobody', /^1 error: there is no client "nobody"/],
    ['topics a/#/b', /^2 error: .*# must be the last level/],
  ] as const)
    t.regex(await jwp(line), expected)
})

test.serial(
  'live-page logins, consumer group actions and the ACL rule for $sys/clients work from the command line',
  async (t) => {
    const { a, jwp, json } = await setUp(t)
    for (const [line, status] of [
      ['dashboard', 403],
      ['dashboard --operator', 200],
    ] as const) {
      const code = (await json<{ address: string }>(line)).address.split('#code=')[1]
      const { pass } = await callApi<{ pass: string }>(a, '/tree/pass', { code })
      t.is((await callApi(a, '/clients', undefined, pass)).status, status)
    }
    t.regex(await jwp('access allow subscribe $sys/clients --who user:ops'), /^0 done/)
    t.is(await jwp('access list'), '0 allow subscribe $sys/clients --who user:ops\n')
    await mqttAt(t, a, '$share/mailer/jobs', persistent)
    t.regex(await jwp('groups delete mailer --as bob'), /^0 done/)
    t.regex(await jwp('log --admin'), /bob: groups? delete mailer/)
  },
)
