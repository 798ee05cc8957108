/**
 * deploy/kubernetes.yaml: its settings, and its servers' command, run in namespaces of the test's own with /etc/hosts as
 * the cluster's DNS.
 */
import { spawnSync } from 'node:child_process'
import { chmodSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { request } from 'node:http'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { freePort } from '@jwp/transport'
import test from 'ava'
import { parseAllDocuments } from 'yaml'
import { until } from '../support/chat-history.js'
import { RealCluster } from '../support/real-cluster.js'

interface Container {
  readonly command: readonly string[]
  readonly env: readonly { readonly name: string; readonly value?: string }[]
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[]
  readonly resources: Record<'limits' | 'requests', Readonly<Record<string, string>>>
  readonly livenessProbe: { readonly httpGet: { readonly path: string } }
  readonly readinessProbe: { readonly httpGet: { readonly path: string } }
}

interface Manifest {
  readonly kind: string
  readonly metadata: { readonly name: string }
  readonly data: Readonly<Record<string, string>>
  readonly spec: {
    readonly template: {
      readonly spec: {
        readonly containers: readonly Container[]
        readonly volumes: readonly {
          readonly name: string
          readonly secret?: { readonly defaultMode?: number }
        }[]
      }
    }
    readonly volumeClaimTemplates: readonly {
      readonly spec: { readonly resources: { readonly requests: { readonly storage: string } } }
    }[]
  }
}

const root = new URL('../../../', import.meta.url)
const jwp = fileURLToPath(new URL('packages/cli/bin/jwp.js', root))
const manifests = parseAllDocuments(readFileSync(new URL('deploy/kubernetes.yaml', root), 'utf8')).map(
  (each) => each.toJS() as Manifest,
)
const specOf = (kind: string, name: string): Manifest['spec'] =>
  manifests.find((each) => each.kind === kind && each.metadata.name === name)!.spec
const server = specOf('StatefulSet', 'jwp').template.spec.containers[0]!
const canMount = spawnSync('unshare', ['-rm', 'mount', '--bind', '/etc/hosts', '/etc/hosts']).status === 0
const withMount = canMount ? test : test.skip

test('all pods pass the Pod Security level restricted, and their heaps fit their memory', (t) => {
  for (const { spec } of manifests.filter(({ kind }) => kind === 'StatefulSet')) {
    const pod = spec.template.spec
    t.like(pod, { securityContext: { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } } })
    t.notRegex(
      JSON.stringify(pod),
      /"(host(Network|PID|IPC|Path|Port)|privileged|add|sysctls|initContainers)"/,
    )
    for (const volume of pod.volumes)
      t.regex(Object.keys(volume).join(), /^name,(emptyDir|configMap|secret)$/)
    for (const container of pod.containers) {
      t.like(container, {
        securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
      })
      const [, amount, unit] = /^(\d+)(Mi|Gi)$/.exec(container.resources.limits['memory']!)!
      const options = container.env.find(({ name }) => name === 'NODE_OPTIONS')!.value!
      t.true(
        2 * Number(/--max-old-space-size=(\d+)/.exec(options)![1]) <=
          Number(amount) * (unit === 'Gi' ? 1_024 : 1),
      )
    }
  }
})

test('clients reach only ready pods, which are spread out and evicted one at a time', (t) => {
  const labels = { app: 'jwp' }
  t.like(specOf('Service', 'jwp-client'), {
    selector: labels,
    clusterIP: undefined,
    publishNotReadyAddresses: undefined,
  })
  t.like(specOf('PodDisruptionBudget', 'jwp'), { maxUnavailable: 1, selector: { matchLabels: labels } })
  const podAffinityTerm = { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels: labels } }
  t.like(specOf('StatefulSet', 'jwp').template.spec, {
    affinity: { podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ podAffinityTerm }] } },
  })
})

test("a server's volume has room for the default limits", (t) => {
  const help = spawnSync(process.execPath, [jwp, 'server', '--help'], { encoding: 'utf8' }).stdout
  const bytesOf = (text: string): number => {
    const [, amount, unit] = /(\d+)([MG])i/.exec(text)!
    return Number(amount) * 2 ** (unit === 'G' ? 30 : 20)
  }
  const defaultOf = (flag: string): number => bytesOf(help.split(`${flag}=`)[1]!.split('(default:')[1]!)
  const needed =
    defaultOf('--history-bytes') + 2 * defaultOf('--retention-bytes') + defaultOf('--history-min-free')
  const { storage } = specOf('StatefulSet', 'jwp').volumeClaimTemplates[0]!.spec.resources.requests
  // The file system takes a few per cent.
  t.true(0.95 * bytesOf(storage) >= needed, `${storage} for ${needed} bytes`)
})

test("a server accepts a token from the Secret's volume, which every pod mounts with the same mode", async (t) => {
  const modes = ['jwp', 'jwp-clock'].map((name) => {
    const pod = specOf('StatefulSet', name).template.spec
    const volume = pod.volumes.find(({ secret }) => secret !== undefined)!
    t.like(pod, { securityContext: { fsGroup: 1000 } })
    t.like(
      pod.containers[0]!.volumeMounts.find(({ name }) => name === volume.name),
      { mountPath: '/etc/jwp-secret' },
    )
    return volume.secret!.defaultMode ?? 0o644
  })
  t.deepEqual(modes, [0o440, 0o440])
  // As the kubelet lays a volume out.
  const cluster = new RealCluster(t)
  const inVolume = (path: string): string => join(cluster.folder, path)
  mkdirSync(inVolume('..data'))
  writeFileSync(inVolume('..data/http-token'), 'the-token-in-the-secret')
  chmodSync(inVolume('..data/http-token'), modes[0]!)
  symlinkSync('..data/http-token', inVolume('http-token'))
  await cluster.startServer('a', undefined, ['--http-token-file', inVolume('http-token')])
  t.is((await cluster.status('a'))?.role, 'root')
})

withMount(
  'pods are alive but not ready until all peers resolve, and an emptied first pod rejoins',
  async (t) => {
    const cluster = new RealCluster(t)
    const [hosts, lookup, bin] = ['hosts', 'nsswitch.conf', 'bin'].map((name) =>
      join(cluster.folder, name),
    ) as [string, string, string]
    const addressOf = (pod: number): string => `127.0.0.${2 + pod}`
    const resolve = (...pods: number[]): void =>
      writeFileSync(
        hosts,
        [
          '127.0.0.1 localhost\n',
          ...pods.map((pod) => `${addressOf(pod)} jwp-${pod}.jwp.default.svc\n`),
        ].join(''),
      )
    writeFileSync(lookup, 'hosts: files\n')
    mkdirSync(bin)
    symlinkSync(jwp, join(bin, 'jwp'))
    const port = await freePort()
    const startPod = (pod: number) => {
      const name = `jwp-${pod}`
      const config = join(cluster.folder, `${name}.yaml`)
      const { data } = manifests.find(({ kind }) => kind === 'ConfigMap')!
      writeFileSync(config, data['server.yaml']!.replace('3781', String(port)).replace('/data', `./${name}`))
      const own = server.command[2]!.replaceAll('3781', String(port)).replace('/etc/jwp/server.yaml', config)
      const mounts = `mount --bind ${hosts} /etc/hosts; mount --bind ${lookup} /etc/nsswitch.conf;`
      return cluster.startCommand(name, port, ['unshare', '-rm', 'sh', '-c', `${mounts} ${own}`], {
        ...{
          HOSTNAME: name,
          NAMESPACE: 'default',
          JWP_SECRET: 'secret',
          PUBLIC_HOSTS: 'jwp.example',
          JWP_FLAGS: `--bind ${addressOf(pod)}`,
        },
        PATH: `${bin}:${dirname(process.execPath)}:${process.env['PATH']}`,
      })
    }
    /** The kubelet sends the pod's IP address as the Host header. */
    const statusOf = (pod: number, path: string, host = '10.1.2.3'): Promise<number | undefined> =>
      new Promise((done) => {
        request({ host: addressOf(pod), port, path, headers: { host: `${host}:${port}` }, agent: false })
          .on('response', (answer) => done(answer.resume().statusCode))
          .on('error', () => done(undefined))
          .end()
      })
    const ready = (pod: number) => statusOf(pod, server.readinessProbe.httpGet.path)
    const untilReady = (pod: number) => until(`pod ${pod} is ready`, async () => (await ready(pod)) === 200)

    resolve(0, 1)
    const first = startPod(0)
    startPod(1)
    await until('it reports the missing name', () =>
      /waiting for the cluster: jwp-2\.jwp/.test(first.printed()),
    )
    t.deepEqual([await ready(0), await statusOf(0, server.livenessProbe.httpGet.path)], [503, 200])
    // Add a fourth replica, which is not in the peer list.
    resolve(0, 1, 2, 3)
    for (const pod of [2, 3]) startPod(pod)
    for (const pod of [0, 1, 2, 3]) await untilReady(pod)
    t.is(cluster.logs().match(/became root/g)?.length, 1)
    for (const host of [
      'jwp-client',
      'jwp-client.default.svc.cluster.local',
      'jwp.default',
      'jwp.example',
      'jwp-1.jwp.default.svc',
    ])
      t.is(await statusOf(1, '/client.js', host), 200, host)
    t.is(await statusOf(1, '/client.js', 'other.example'), 403)

    first.child.kill('SIGKILL')
    await first.ended
    rmSync(join(cluster.folder, 'jwp-0'), { recursive: true })
    const emptied = startPod(0)
    await untilReady(0)
    t.notRegex(emptied.printed(), /became root/)
  },
)
