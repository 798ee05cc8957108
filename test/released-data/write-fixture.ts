/**
 * Writes one fixture by running a built checkout of a release:
 *
 *     node test/dist/released-data/write-fixture.js CHECKOUT NAME [--kill] [--cluster] [--topics] [--backup]
 *       [--level-2] [--level-3] [--level-4] [--level-5] [--level-6] [--level-7] [--strict]
 *
 * | NAME                   | CHECKOUT | flags                               |
 * | format-1-clean         | fe26327  |                                     |
 * | format-1-killed        | fe26327  | --kill                              |
 * | format-1-cluster       | fe26327  | --kill --cluster                    |
 * | format-5               | b8ee1cac | --kill --cluster --topics           |
 * | backup-2               | 244615e6 | --topics --backup                   |
 * | format-6-and-backup-3  | cc1a9ffd | all up to --level-2                 |
 * | format-7-and-backup-4  | 2d5258b8 | all up to --level-3                 |
 * | format-8-and-backup-5  | 885565d1 | all up to --level-4                 |
 * | format-9-and-backup-6  | 873154ce | all up to --level-5                 |
 * | format-10-and-backup-7 | fde71e2d | all up to --level-6                 |
 * | format-11-and-backup-8 | 806bf182 | all up to --level-7                 |
 * | format-11-strict       | 1e06946f | all                                 |
 */
import { mkdirSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import type * as ClientLibrary from '@jwp/client'
import type { ServerStatus } from '@jwp/protocol'
import { eventually, freePort } from '@jwp/transport'
import type { ExecutionContext } from 'ava'
import { LineClient, type Line } from '../support/line-client.js'
import { RealCluster } from '../support/real-cluster.js'
import { fixtures, keepEverything, pack } from './fixture.js'
import { writeLevel3 } from './level-3.js'
import { writeLevel4 } from './level-4.js'
import { writeLevel5 } from './level-5.js'
import { writeExpiredPublisher, writeLevel6, writeWatermark } from './level-6.js'
import { writeLevel7 } from './level-7.js'

const flag = { type: 'boolean', default: false } as const
const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    kill: flag,
    cluster: flag,
    topics: flag,
    backup: flag,
    'level-2': flag,
    'level-3': flag,
    'level-4': flag,
    'level-5': flag,
    'level-6': flag,
    'level-7': flag,
    strict: flag,
  },
})
const [checkout, name] = positionals
if (checkout === undefined || name === undefined)
  throw new Error('usage: write-fixture.js CHECKOUT NAME [flags]')

const teardowns: (() => unknown)[] = []
const t = { teardown: (step: () => unknown) => teardowns.push(step), log: console.error, passed: false }
const context = t as unknown as ExecutionContext
const cluster = new RealCluster(context)
const program = resolve(checkout, 'packages/cli/bin/jwp.js')
const library = (await import(
  pathToFileURL(resolve(checkout, 'packages/client/dist/shell/index.js')).href
)) as typeof ClientLibrary
const out = join(cluster.folder, 'out')
const servers = flags.cluster ? ['a', 'b', 'c'] : ['a']
/** The server that clients use. */
const home = flags.cluster ? 'b' : 'a'
const accounts: Record<string, string> = { ann: 'correct horse', zoë: 'pässwört 🔑' }

async function startServers(more: readonly string[]): Promise<void> {
  const starting: Promise<unknown>[] = []
  for (const [k, letter] of servers.entries()) {
    const argv = ['--name', letter, '--data', join(out, `data-${letter}`), ...more]
    if (flags.strict) argv.push('--strict')
    const started = cluster.startServer(letter, servers[k - 1], argv, { program })
    // A strict server that restarts alone stays an orphan until the other members are back.
    if (flags.strict) starting.push(started)
    else await started
    await eventually(`${letter} listens`, () => cluster.servers.has(letter) && cluster.status(letter))
  }
  await Promise.all(starting)
  await cluster.untilOneTree(...servers)
  if (flags.strict) await until('the cluster commits', ({ strict }) => strict?.service === 'on')
}

async function stopServers(): Promise<void> {
  for (const letter of servers.toReversed()) {
    cluster.server(letter).child.kill('SIGTERM')
    await cluster.server(letter).ended
  }
}

const until = (what: string, holds: (status: ServerStatus) => boolean): Promise<true> =>
  eventually(what, async () => (holds((await cluster.status(home))!) ? true : undefined))

async function ask(command: object, answer: string): Promise<[LineClient, Line]> {
  const client = new LineClient(context, cluster.server(home).port)
  client.send(command)
  return [client, await client.take(answer)]
}

async function register(username: string): Promise<void> {
  const [client] = await ask(
    { command: 'REGISTER', username, secret: accounts[username] },
    'REGISTER_SUCCESS',
  )
  client.send({ command: 'LOGOUT' })
}

async function jwp(...argv: string[]): Promise<string> {
  const withPort = [...argv, '-rp', String(cluster.server(home).port)]
  const command = cluster.start(argv[0]!, 0, withPort, { JWP_AS: 'operator' }, { program })
  if ((await command.ended) !== 0) throw new Error(command.printed())
  return command.printed()
}

async function writeFixture(name: string): Promise<void> {
  mkdirSync(out)
  const clockPort = await freePort()
  const clockArgv = ['clock', '-lp', String(clockPort), '--file', join(out, 'clock.json')]
  cluster.clock = cluster.start('clock', clockPort, clockArgv, {}, { program })

  // Run the servers with a short retention first. Ann's registration is then dropped from the log, and her account
  // exists only in the stored state tables.
  await startServers([
    '--retention-age',
    '1s',
    ...(flags['level-3'] ? ['--backlog-age', '36500d'] : []),
    ...(flags['level-6'] ? ['--session-lifetime', '3s'] : []),
  ])
  await register('ann')
  if (flags['level-3']) {
    await jwp('level', flags['level-7'] ? '7' : flags['level-6'] ? '6' : flags['level-5'] ? '5' : '3')
    await writeLevel3(context, cluster.server(home).port, jwp, 'old')
  }
  if (flags['level-4']) await writeLevel4(jwp, 'old')
  if (flags['level-5']) await writeLevel5(cluster.server(home).port, 'old')
  if (flags['level-7']) await writeLevel7(context, cluster.server(home).port, jwp, 'old')
  let expiredLogin: Line | undefined
  if (flags['level-6']) {
    await writeLevel6(context, cluster.server(home).port, jwp, 'old')
    expiredLogin = await writeExpiredPublisher(context, cluster.server(home).port, jwp)
  }
  const { last } = (await cluster.status(home))!.log
  await until('the log is compacted', ({ log }) => log.first > last)
  await stopServers()

  await startServers(keepEverything)
  await register('zoë')
  const options = { servers: [`localhost:${cluster.server(home).port}`], broadcasts: false }
  if (flags['level-2']) {
    if (!flags['level-3']) await jwp('level', '2')
    await jwp('users', 'passwd', 'ann', '--new-secret', (accounts['ann'] = 'battery staple'))
    await library.register({ servers: options.servers, username: 'mallory', secret: 'mallory' })
    await jwp('users', 'ban', 'mallory')
    const phone = await library.connect({
      ...options,
      username: 'ann',
      secret: accounts['ann'],
      device: 'phone',
    })
    await phone.subscribe('mail/ann', { durable: true }).ready
    await phone.close()
  }
  if (flags.topics) {
    const [writer] = await ask(
      { command: 'LOGIN', username: 'anonymous', features: ['ack', 'topics'] },
      'LOGIN_SUCCESS',
    )
    for (const message of [
      { id: 1, activity: { is: 'on' }, topic: 'lamp', retain: true },
      { id: 2, activity: { text: 'a letter' }, topic: 'mail/ann' },
    ]) {
      writer.send({ command: 'ACTIVITY_MESSAGE', ...message })
      await writer.take('ACTIVITY_ACK')
    }
    writer.send({ command: 'LOGOUT' })
    await jwp('access', 'deny', 'publish', 'secret/#')
  }
  if (flags['level-3']) await writeLevel3(context, cluster.server(home).port, jwp, 'new')
  if (flags['level-4']) await writeLevel4(jwp, 'new')
  if (flags['level-5']) await writeLevel5(cluster.server(home).port, 'new')
  if (flags['level-7']) await writeLevel7(context, cluster.server(home).port, jwp, 'new')
  if (flags['level-6']) {
    await writeLevel6(context, cluster.server(home).port, jwp, 'new')
    await writeWatermark(context, cluster.server(home).port, jwp)
  }
  let savedSession: string | undefined
  if (flags['level-2']) {
    const reader = await library.connect({ ...options, broadcasts: true })
    savedSession = reader.save()
    await reader.close({ now: true })
  }
  const [ann] = await ask({ command: 'LOGIN', username: 'ann', secret: accounts['ann'] }, 'LOGIN_SUCCESS')
  await until('ann is online', ({ online }) => online === 1)
  ann.send({ command: 'LOGOUT' })
  await until('ann is offline', ({ online }) => online === 0)

  const [zoe, login] = await ask(
    { command: 'LOGIN', username: 'zoë', secret: accounts['zoë'], features: ['ack', 'resume'] },
    'LOGIN_SUCCESS',
  )
  let id = 0
  const publish = (activity: object): void => zoe.send({ command: 'ACTIVITY_MESSAGE', id: ++id, activity })
  const delivered: Line[] = []
  for (const activity of [
    { text: 'first' },
    {},
    { authenticated_user: 'ann', text: 'forwarded', nested: { authenticated_user: 'ann' } },
    { text: 'Grüße 🌍 \u2028 "quoted"\n' },
    { text: 'larger than a page '.repeat(300) },
  ]) {
    // One server of a cluster lags behind.
    if (flags.cluster && id === 3) await cluster.kill('c')
    publish(activity)
    delivered.push(await zoe.take('ACTIVITY_BROADCAST'))
  }
  const confirmed = 2
  const { epoch, index } = delivered[confirmed - 1]!
  zoe.send({ command: 'DELIVERED', epoch, index })
  if (flags.backup) await jwp('backup', join(out, 'backup'))

  const queued = flags.cluster ? [{ text: 'queued 1' }, { text: 'queued 2' }] : []
  if (flags.cluster) cluster.server('a').child.kill('SIGSTOP')
  queued.forEach(publish)
  await until('the messages are queued', ({ pending }) => pending >= queued.length)
  // A release does not report when its writes have finished.
  await setTimeout(300)
  if (flags.kill) await cluster.killEverything()
  else await stopServers()

  rmSync(join(fixtures, name), { recursive: true, force: true })
  const features = {
    isStrict: flags.strict,
    hasTopics: flags.topics,
    hasLevel2: flags['level-2'],
    hasLevel3: flags['level-3'],
    hasLevel4: flags['level-4'],
    hasLevel5: flags['level-5'],
    hasLevel7: flags['level-7'],
    expiredLogin,
    savedSession,
  }
  pack(out, name, { servers, accounts, login, delivered, confirmed, queued, ...features })
}

try {
  await writeFixture(name)
  t.passed = true
} finally {
  for (const step of teardowns.toReversed()) await step()
}
