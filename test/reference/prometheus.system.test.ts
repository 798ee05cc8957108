/**
 * deploy/monitoring in a Prometheus that scrapes the reference deployment, a second cluster and other programs. Each
 * test causes a real fault, and compares all alerts that fire with the expected ones. The tests share the deployment.
 */
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { caFile } from '../support/reference/credentials.js'
import { JwpDeployment } from '../support/reference/deployment.js'
import type { Host } from '../support/reference/host.js'
import { inCheckout } from '../support/reference/paths.js'
import type { Program } from '../support/reference/program.js'
import { minuteMs, Prometheus, shortened, type TargetGroup } from '../support/reference/prometheus.js'
import { MqttJs } from '../support/reference/stock/mqtt-js.js'
import { StrictCluster } from '../support/reference/strict-cluster.js'

// The long timeout keeps a busy machine from causing a failover, and gives messages time to pile up in a partition.
const deployment = new JwpDeployment({
  strict: false,
  'silence-limit': '15s',
  'mqtt-max-sessions': 20,
  'backlog-bytes': '4MiB',
})
const { site, jwp } = deployment
let prometheus: Prometheus
let staging: StrictCluster
let targets: [production: TargetGroup, staging: TargetGroup]
/** The names of the alerts that have fired for their faults. */
const seen = new Set<string>()

/** The alerts that are true of the two layouts: the available mode on three hosts, and two members with one clock. */
const ofLayouts = [
  'JwpClusterCanFork production',
  'JwpHasNoSpare staging clocks',
  'JwpHasNoSpare staging members',
]

/** This alert lasts a week. */
const pastLoss = 'JwpHasLostMessages production'

const shipped = (file: string): string => readFileSync(inCheckout(`deploy/monitoring/${file}`), 'utf8')
const instanceOf = (host: Host): string => `${host.name}:3781`
const at = (alert: string, ...hosts: Host[]): string[] => hosts.map((host) => `${alert} ${instanceOf(host)}`)
const until = (what: string | (() => string), holds: () => Promise<boolean>): Promise<unknown> =>
  eventually(what, holds, 20 * minuteMs, 500)

test.before(async () => {
  await deployment.start()
  staging = new StrictCluster(site, await site.addClientHost('staging'))
  await staging.start()
  prometheus = new Prometheus(site, await site.addClientHost('monitor'))
  targets = [
    { targets: [...site.servers.map(instanceOf), 'alpha:3779'], labels: { cluster: 'production' } },
    { targets: staging.servers, labels: { cluster: 'staging', __scheme__: 'http' } },
  ]
  await prometheus.start(targets)
  // A root needs the clock only while messages arrive.
  const door = await new MqttJs(site).connect('door')
  setInterval(() => door.send('dev/door/state', 'shut'), 1_000).unref()
  await until('all servers are scraped', async () => (await prometheus.query('jwp_is_root')).length === 5)
  await untilResolved(['JwpClusterIsMissing'])
})

test.after.always(() => site.stop())

interface Fault {
  readonly cause: () => Promise<unknown> | void
  readonly fires: readonly string[]
  /** Alerts that are true of this fault in some runs. */
  readonly mayFire?: readonly string[]
  /** Without it, the test does not wait until the alerts end. The last test does. */
  readonly repair?: () => Promise<unknown> | void
}

async function check(t: ExecutionContext, { cause, fires, mayFire = [], repair }: Fault): Promise<void> {
  t.teardown(() => void (t.passed || t.log(site.logs())))
  const startMs = Date.now()
  const earlier = (await prometheus.activeAlerts()).filter((alert) => !fires.includes(alert))
  await cause()
  let fired: string[] = []
  try {
    await until(
      () => `${fires.join(', ')} among ${fired.join(', ')}`,
      async () => {
        fired = await prometheus.firedSince(startMs)
        return fires.every((alert) => fired.includes(alert))
      },
    )
  } finally {
    await repair?.()
  }
  if (repair !== undefined) await untilResolved([...fires, ...mayFire])
  const isExcused = (alert: string): boolean =>
    !fires.includes(alert) && (earlier.includes(alert) || mayFire.includes(alert) || isUsual(alert))
  t.deepEqual(
    (await prometheus.firedSince(startMs)).filter((alert) => !isExcused(alert)),
    fires.toSorted(),
  )
  for (const alert of fires) seen.add(alert.split(' ')[0]!)
}

const isUsual = (alert: string): boolean => ofLayouts.includes(alert) || isRealStall(alert)

/** A busy machine stalls servers too. Their logs then say so. */
function isRealStall(alert: string): boolean {
  const [name, instance = ''] = alert.split(' ')
  if (name !== 'JwpTimersAreLate') return false
  const { programs } = site.host(instance.split(':')[0]!)
  return (programs.get(instance) ?? programs.get('server'))!.printed.split('process stalled').length > 4
}

async function untilResolved(alerts?: readonly string[]): Promise<void> {
  let active: string[] = []
  await until(
    () => `the end of ${active.join(', ')}`,
    async () => {
      active = (await prometheus.activeAlerts()).filter(
        (alert) => alerts?.includes(alert) ?? !(isUsual(alert) || alert === pastLoss),
      )
      return active.length === 0
    },
  )
}

/** The root, and a leaf that is not on the clock's host. */
async function roles(): Promise<{ root: Host; child: Host }> {
  const root = await jwp.untilOneTree()
  const isLeaf = root !== site.gamma && (await jwp.status(site.gamma))!.children.length === 0
  return { root, child: isLeaf ? site.gamma : site.beta }
}

function startClient(host: Host, command: string, ...argv: string[]): Program {
  const login = [
    '-rh',
    host.name,
    '--tls-ca',
    caFile,
    '-u',
    'backend',
    '-s',
    site.credentials.passwords.backend,
  ]
  return site.client.start(command, ['jwp', command, ...argv, ...login])
}

function publish(host: Host, topic: string, count: number, bytes = 1): Promise<string> {
  const publisher = startClient(host, 'pub', topic, '-')
  const line = JSON.stringify({ text: 'x'.repeat(bytes) })
  for (let k = 0; k < count; k++) publisher.write(line)
  return publisher.output()
}

test.serial('one cluster can fork, and the other has no spares', (t) =>
  check(t, { cause: () => undefined, fires: ofLayouts }),
)

test.serial('two healthy clusters raise no other alert, and every panel has data for each', async (t) => {
  const startMs = Date.now()
  await until(
    'six minutes are scraped',
    async () => (await prometheus.query(shortened('count_over_time(jwp_is_root[10m]) > 6'))).length === 5,
  )
  const alerts = [...(await prometheus.firedSince(startMs)), ...(await prometheus.activeAlerts())]
  t.deepEqual(
    alerts.filter((alert) => !isUsual(alert)),
    [],
  )

  const { panels } = JSON.parse(shipped('grafana.json')) as { panels: { targets: { expr: string }[] }[] }
  const queries = panels.flatMap((panel) => panel.targets.map(({ expr }) => shortened(expr)))
  const ask = (query: string, cluster: string) =>
    prometheus.query(query.replaceAll('$job', '.*').replaceAll('$cluster', cluster))
  for (const query of queries)
    for (const selected of [['production'], ['staging'], ['production', 'staging']]) {
      const series = await ask(query, selected.length > 1 ? '.*' : selected[0]!)
      t.deepEqual([...new Set(series.map(({ metric }) => metric['cluster']))].sort(), selected, query)
      t.true(
        series.every(({ value }) => Number(value[1]) >= 0),
        query,
      )
    }
  t.deepEqual(
    (await ask(queries[0]!, '.*')).map(({ value }) => value[1]),
    ['1', '1'],
    'the roots',
  )
})

test.serial('a server is killed', async (t) => {
  const { child } = await roles()
  await check(t, {
    cause: () => deployment.server(child).crash(),
    fires: at('JwpServerIsDown', child),
    repair: () => deployment.startServer(child),
  })
})

test.serial('the clock is killed', async (t) => {
  const { root } = await roles()
  await check(t, {
    cause: () => site.alpha.programs.get('clock')!.crash(),
    fires: [...at('JwpClockLost', root), 'JwpServerIsDown alpha:3779'],
    repair: () => jwp.startClock(),
  })
})

test.serial('Prometheus alone loses the root', async (t) => {
  const { root } = await roles()
  await check(t, {
    cause: () => site.network.partition([root], [site.host('monitor')]),
    fires: [...at('JwpServerIsDown', root), ...(root === site.alpha ? ['JwpServerIsDown alpha:3779'] : [])],
    repair: () => site.network.heal(),
  })
})

test.serial('a partition holds up messages, and then splits one cluster', async (t) => {
  const { child } = await roles()
  const mqtt = new MqttJs(site)
  const lamps = await Promise.all(Array.from({ length: 8 }, () => mqtt.connect('lamp', { at: child })))
  await check(t, {
    cause: async () => {
      await site.network.partition(
        [child],
        site.servers.filter((host) => host !== child),
      )
      for (const lamp of lamps) for (let k = 0; k < 1_400; k++) lamp.send('dev/lamp/state', `${k}`)
    },
    fires: ['JwpSeveralTrees production', ...at('JwpMessagesWait', child), ...at('JwpClockLost', child)],
    // The search for a parent takes seconds, which are minutes here.
    mayFire: at('JwpOrphan', child),
    repair: () => site.network.heal(),
  })
  await mqtt.program.crash()
})

test.serial('the strict cluster loses its root and its clock, beside a healthy cluster', async (t) => {
  const root = (await prometheus.query('jwp_is_root{cluster="staging"} == 1'))[0]!.metric['instance']!
  const other = staging.servers.find((name) => name !== root)!
  await check(t, {
    cause: () => Promise.all(['clock', root].map((name) => staging.host.programs.get(name)!.crash())),
    fires: [
      'JwpNoRoot staging',
      `JwpServerIsDown ${root}`,
      `JwpOrphan ${other}`,
      `JwpStrictModeHasTrouble ${other}`,
    ],
    mayFire: [`JwpOrphan ${root}`, `JwpStrictModeHasTrouble ${root}`],
    repair: () => staging.start(),
  })
})

test.serial('one disk hangs under load', async (t) => {
  const { root, child } = await roles()
  await check(t, {
    cause: async () => {
      await child.pauseDisk()
      await publish(root, 'dev/large', 800, 100_000)
    },
    fires: [...at('JwpDiskStalled', child), ...at('JwpDiskIsBehind', child)],
    repair: () => child.resumeDisk(),
  })
})

test.serial('an MQTT subscriber and the member of a shared subscription hang', async (t) => {
  const { root, child } = await roles()
  await jwp.operate(root, 'access', 'allow', 'group', 'workers', '--who', 'user:backend')
  const mqtt = new MqttJs(site)
  const [archiver, worker] = await Promise.all(
    ['archiver', 'worker'].map((session) => mqtt.connect('backend', { session, at: child })),
  )
  await archiver!.subscribe('dev/readings')
  await worker!.subscribe('$share/workers/dev/readings')
  await check(t, {
    cause: () => {
      mqtt.program.pause()
      // The first 1,024 are in flight, and so no lag.
      return publish(root, 'dev/readings', 2_500)
    },
    fires: [...at('JwpSubscriberIsBehind', child), 'JwpGroupIsBehind production'],
    repair: () => mqtt.program.resume(),
  })
  await Promise.all([archiver!.end(), worker!.end()])
})

test.serial('a certificate is about to expire', async (t) => {
  const { beta, credentials } = site
  const install = (days: number): void => {
    const { cert, key } = credentials.authority.issue({ days, names: 'DNS:beta,DNS:jwp.example' })
    beta.configure('server.crt', readFileSync(cert))
    beta.configure('server.key', readFileSync(key))
    deployment.server(beta).child.kill('SIGHUP')
  }
  await check(t, {
    cause: () => install(13),
    fires: at('JwpCertificateExpires', beta),
    repair: () => install(30),
  })
})

test.serial('the targets of one cluster vanish, and then those of both', (t) =>
  check(t, {
    cause: async () => {
      const startMs = Date.now()
      prometheus.setTargets([targets[0]])
      const fired = async (): Promise<string[]> =>
        (await prometheus.firedSince(startMs)).filter((alert) => !isUsual(alert))
      await until('an alert fires', async () => (await fired()).length > 0)
      t.deepEqual(await fired(), ['JwpClusterIsMissing staging'])
      prometheus.setTargets([])
    },
    fires: ['JwpClusterIsMissing production', 'JwpClusterIsMissing staging'],
    repair: () => prometheus.setTargets(targets),
  }),
)

test.serial("a purge removes an offline session's messages", async (t) => {
  const { root } = await roles()
  const device = await new MqttJs(site).connect('backend', { session: 'sleeper' })
  await device.subscribe('dev/orders')
  await device.end()
  await check(t, {
    cause: async () => {
      await publish(root, 'dev/orders', 10)
      await jwp.operate(root, 'purge', 'dev/orders', '--yes')
    },
    fires: at('JwpDropsPendingMessages', root),
  })
})

test.serial('a job fails for good', async (t) => {
  const { root } = await roles()
  await jwp.operate(root, 'access', 'allow', 'group', 'mailer', '--who', 'user:backend')
  const login = {
    servers: [instanceOf(root)],
    username: 'backend',
    secret: site.credentials.passwords.backend,
  }
  const script = `
    import { readFileSync } from 'node:fs'
    import { connect } from '${import.meta.resolve('@jwp/client')}'
    const connection = await connect({ ...${JSON.stringify(login)}, tls: { ca: readFileSync('${caFile}', 'utf8') } })
    await connection.consume('dev/mail', { group: 'mailer', maxAttempts: 1 }, () => { throw new Error('no relay') })
    await connection.send({}, { topic: 'dev/mail' })`
  let worker: Program
  await check(t, {
    cause: () =>
      void (worker = site.client.start('worker', [
        process.execPath,
        '--input-type=module',
        '--eval',
        script,
      ])),
    fires: ['JwpGroupHasDeadLetters production'],
    repair: async () => {
      await worker.crash()
      await jwp.operate(root, 'purge', '$dead/mailer/#', '--yes')
    },
  })
})

test.serial("an offline session's backlog nears its size limit, and then exceeds it", async (t) => {
  const { root } = await roles()
  const device = await new MqttJs(site).connect('backend', { session: 'viewer' })
  await device.subscribe('dev/images')
  await device.end()
  const warning = 'JwpBacklogNearsLimit production'
  await check(t, { cause: () => publish(root, 'dev/images', 37, 100_000), fires: [warning] })
  await check(t, {
    cause: () => publish(root, 'dev/images', 37, 100_000),
    fires: [pastLoss, ...at('JwpDropsPendingMessages', ...site.servers)],
  })
  await jwp.operate(root, 'sessions', 'delete', 'viewer', '--yes')
  await untilResolved([warning, ...at('JwpDropsPendingMessages', ...site.servers)])
  t.true((await prometheus.activeAlerts()).includes(pastLoss))
})

test.serial('a subscriber falls behind the retention', async (t) => {
  const { root } = await roles()
  const subscriber = startClient(root, 'sub', 'dev/burst')
  await subscriber.until('is subscribed', async () => {
    await publish(root, 'dev/burst', 1)
    return subscriber.printed.includes('dev/burst backend x')
  })
  await check(t, {
    cause: async () => {
      subscriber.pause()
      await publish(root, 'dev/burst', 300, 100_000)
      subscriber.resume()
    },
    fires: at('JwpClientsMissMessages', root),
    mayFire: at('JwpDropsPendingMessages', ...site.servers),
  })
  await subscriber.crash()
})

test.serial('a server stalls again and again', async (t) => {
  const name = (await prometheus.query('jwp_is_root{cluster="staging"} == 0'))[0]!.metric['instance']!
  const server = staging.host.programs.get(name)!
  await check(t, {
    cause: async () => {
      const before = server.printed.split('process stalled').length
      await server.until('has stalled 7 times', async () => {
        server.pause()
        // Over a quarter of the heartbeat timeout.
        await sleep(2_000)
        server.resume()
        await sleep(200)
        return server.printed.split('process stalled').length >= before + 7
      })
    },
    fires: [`JwpTimersAreLate ${name}`],
  })
})

test.serial('a program keeps sending a wrong token', async (t) => {
  const curl = `curl --silent --cacert ${caFile} --oauth2-bearer wrong --rate 5/s 'https://beta:3781/status?[1-600]'`
  let program: Program
  await check(t, {
    cause: () => void (program = site.client.start('curl', ['sh', '-c', `exec ${curl}`])),
    fires: at('JwpLoginsFail', site.beta),
    repair: () => program.crash(),
  })
})

test.serial('devices fill the quota of sessions', async (t) => {
  const mqtt = new MqttJs(site)
  await check(t, {
    cause: () => {
      for (let k = 0; k < 25; k++) mqtt.open('lamp', { session: `lamp-${k}`, at: site.beta })
    },
    fires: [...at('JwpQuotaIsNearlyFull', ...site.servers), ...at('JwpQuotaRefusesRequests', site.beta)],
    repair: async () => {
      await mqtt.program.crash()
      await jwp.operate(site.alpha, 'sessions', 'delete', '--user', 'lamp', '--yes')
    },
  })
})

test.serial('every alert has fired, and all faults have ended', async (t) => {
  const names = Array.from(shipped('alerts.yaml').matchAll(/- alert: (\w+)/g), ([, name]) => name)
  t.deepEqual([...seen].sort(), names.sort())
  await untilResolved()
})
