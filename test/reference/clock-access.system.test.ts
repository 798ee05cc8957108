/** Who may use a clock from another host. No process here has TLS; the reference deployment covers certificates. */
import { timestampAtUnixMs } from '@jwp/protocol'
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import type { Host } from '../support/reference/host.js'
import type { Program } from '../support/reference/program.js'
import { Site } from '../support/reference/site.js'
import { buildOf } from '../support/releases.js'

const secret = { JWP_SECRET: 'the secret of the cluster' }
const hourMs = 3_600_000

async function startSite(t: ExecutionContext): Promise<Site> {
  const site = new Site()
  t.teardown(async () => {
    if (!t.passed) t.log(site.logs())
    await site.stop()
  })
  await site.start()
  return site
}

const untilPrinted = (program: Program, pattern: RegExp): Promise<unknown> =>
  program.until(`prints ${pattern}`, () => pattern.test(program.printed))

async function startClock(
  host: Host,
  flags: readonly string[],
  environment = {},
  jwp = ['jwp'],
): Promise<Program> {
  const clock = host.start('clock', [...jwp, 'clock', '--data', 'clock', ...flags], environment)
  await untilPrinted(clock, /listening on port/)
  return clock
}

async function stop(program: Program): Promise<void> {
  program.child.kill('SIGTERM')
  await program.ended
}

/** Starts a lone server that uses alpha's clock, and makes it ask for a timestamp. */
async function publishAt(host: Host, environment: Record<string, string>, jwp = ['jwp']): Promise<Program> {
  const server = host.start('server', [...jwp, 'server', '-lp', '3781', '--clock', 'alpha:3779'], environment)
  await untilHealthy(host)
  await host.run(['jwp', 'pub', 'news', 'hello'])
  return server
}

const untilHealthy = (host: Host): Promise<unknown> =>
  eventually(`${host.name} is healthy`, () =>
    host.shell('curl -fs localhost:3781/healthz').catch(() => false),
  )

async function statusOfClock(host: Host): Promise<{ last: number; served: number }> {
  return JSON.parse(await host.shell('curl -fs localhost:3779/status')) as { last: number; served: number }
}

/** Sends the requests in one frame to alpha's clock, and returns every answer until the clock closes the link. */
async function answersTo(host: Host, requests: readonly object[]): Promise<object[]> {
  const script = `
    const { dialLink } = await import('${import.meta.resolve('@jwp/transport')}')
    const answers = []
    dialLink({ host: 'alpha', port: 3779 }, {
      onOpen(link) {
        link.onMessages = (messages) => answers.push(...messages)
        link.onClosed = () => console.log(JSON.stringify(answers))
        for (const request of ${JSON.stringify(requests)}) link.send(request)
        link.flush()
      },
      onFailure(why, info) { throw new Error(info) },
    })`
  return JSON.parse(await host.run([process.execPath, '--input-type=module', '--eval', script])) as object[]
}

test.serial(
  'a clock is on loopback until it is given an address, and a remote server names the flag',
  async (t) => {
    const { alpha, beta } = await startSite(t)
    const reaches = (host: Host, address: string): Promise<boolean> =>
      host.shell(`curl -fs ${address}:3779/healthz`).then(Boolean, () => false)
    const etcd = ['--peers', 'http://localhost:1']
    for (const [flags, isLocal, isRemote] of [
      [[], true, false],
      [['--bind', '0.0.0.0'], true, true],
      [['--bind', 'alpha'], false, true],
      [['-lh', 'alpha'], false, true],
      [['-lh', 'alpha', '--bind', 'localhost'], true, false],
    ] as const) {
      const clock = await startClock(alpha, flags)
      t.deepEqual(
        [await reaches(alpha, 'localhost'), await reaches(beta, 'alpha')],
        [isLocal, isRemote],
        flags.join(' '),
      )
      await stop(clock)
    }
    for (const [advertised, isRemote] of [
      ['localhost:3779', false],
      ['alpha:3779', true],
    ] as const) {
      const clock = alpha.start('clock', ['jwp', 'clock', ...etcd, '--advertise', advertised])
      await untilPrinted(clock, /listening on port/)
      t.is(await beta.shell('curl -fs alpha:3779/status').then(Boolean, () => false), isRemote)
      await stop(clock)
    }
    await startClock(alpha, [])
    await untilPrinted(await publishAt(beta, secret), /clock unreachable .*it may lack --bind/)
  },
)

test.serial('a host without the secret can neither move a clock nor read or create its record', async (t) => {
  const { alpha, client } = await startSite(t)
  const atLeast = timestampAtUnixMs(Date.now() + 20 * hourMs)
  const time = { type: 'TIME', nonce: 1, count: 1, atLeast, versions: [1, 2] }
  const read = { type: 'RECORD', nonce: 2 }
  const bind = ['--bind', '0.0.0.0']
  for (const [flags, environment] of [
    [[...bind, '--data', 'clock'], {}],
    [[...bind, '--data', 'clock'], secret],
    // A standby, since it reaches no etcd.
    [[...bind, '--peers', 'http://localhost:1'], secret],
  ] as const) {
    const clock = alpha.start('clock', ['jwp', 'clock', ...flags], environment)
    await untilPrinted(clock, /listening on port/)
    for (const first of [time, read])
      for (const proofs of [undefined, [], [''], ['0'.repeat(64)], 'text']) {
        const answers = await answersTo(client, [{ ...first, proofs }, time, read])
        t.like(answers, [{ type: 'TIME_REFUSED' }])
        t.is(answers.length, 1)
      }
    const { last, served } = await statusOfClock(alpha)
    t.is(served, 0)
    t.true(last < timestampAtUnixMs(Date.now() + hourMs))
    t.is(clock.printed.match(/refused 10\.0\.0\.\d+: .*JWP_SECRET/g)?.length, 1)
    await stop(clock)
  }
})

test.serial(
  'a remote server that is refused names the setting, and gets timestamps once it is set',
  async (t) => {
    const { alpha, beta } = await startSite(t)
    const withoutSecret = await startClock(alpha, ['--bind', '0.0.0.0'])
    const server = await publishAt(beta, secret)
    await untilPrinted(server, /the clock refused: .*start the clock with the servers' secret \(JWP_SECRET\)/)
    t.regex(await beta.shell('jwp doctor || true'), /hybrid time: the clock refused: .*JWP_SECRET/)
    await stop(withoutSecret)
    const withAnother = await startClock(alpha, ['--bind', '0.0.0.0'], { JWP_SECRET: 'another secret' })
    await untilPrinted(server, /the clock refused: .*give the clock and all servers the same JWP_SECRET/)
    await stop(withAnother)
    await startClock(alpha, ['--bind', '0.0.0.0'], secret)
    await untilPrinted(server, /clock connection restored/)
  },
)

test.serial(
  "a server with a secret of its own keeps the clock after a failover, by its parent's secret",
  async (t) => {
    const { alpha, beta, gamma } = await startSite(t)
    await startClock(alpha, ['--bind', '0.0.0.0'], secret)
    const root = beta.start(
      'server',
      ['jwp', 'server', '-lp', '3781', '-lh', 'beta', '--clock', 'alpha:3779'],
      secret,
    )
    await untilHealthy(beta)
    const heir = gamma.start(
      'server',
      ['jwp', 'server', '-lp', '3781', '-lh', 'gamma', '-rh', 'beta', '-rp', '3781'],
      {
        JWP_SECRET: 'the secret of gamma',
        JWP_PARENT_SECRET: secret.JWP_SECRET,
      },
    )
    await untilHealthy(gamma)
    await stop(root)
    const before = (await statusOfClock(alpha)).served
    await eventually('gamma gets timestamps', async () => {
      await gamma.shell('jwp pub news hello || true')
      return (await statusOfClock(alpha)).served > before
    })
    t.notRegex(heir.printed, /the clock refused/)
  },
)

test.serial(
  'a strict cluster of release 1e06946f without TLS is upgraded servers first, and then its clock',
  async (t) => {
    const released = [process.execPath, (await buildOf('1e06946f')).jwp]
    const { alpha, beta, gamma, client, servers } = await startSite(t)
    const start = (host: Host, jwp: readonly string[]): Program =>
      host.start(
        'server',
        [
          ...[
            ...jwp,
            'server',
            '-lp',
            '3781',
            '--strict',
            '--data',
            'data',
            '-lh',
            host.name,
            '--silence-limit',
            '15s',
          ],
          ...['--peers', 'alpha:3781,beta:3781,gamma:3781', '--clock', 'alpha:3779'],
        ],
        secret,
      )
    const replace = async (host: Host): Promise<void> => {
      await stop(host.programs.get('server')!)
      start(host, ['jwp'])
      for (const each of servers) await untilHealthy(each)
      await host.run(['jwp', 'pub', 'news', host.name])
    }
    const oldClock = await startClock(alpha, [], secret, released)
    for (const host of servers) start(host, released)
    for (const host of servers) await untilHealthy(host)
    for (const host of [gamma, beta, alpha]) await replace(host)
    await stop(oldClock)
    await startClock(alpha, ['--bind', '0.0.0.0'], secret)
    // One of them is the root, whose successor must update the record.
    for (const host of servers) await replace(host)
    t.deepEqual((await beta.shell('jwp history news --json')).match(/alpha|beta|gamma/g), [
      ...['gamma', 'beta', 'alpha'],
      ...['alpha', 'beta', 'gamma'],
    ])

    await publishAt(client, secret, released)
    await untilPrinted(
      alpha.programs.get('clock')!,
      /refused 10\.0\.0\.\d+: .*upgrade it if it is older than 0\.5\.0/,
    )
  },
)
