/** `jwp init --for kubernetes`: a real API server validates the objects, and the pods' commands run in namespaces. */
import { spawnSync } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { startKubernetesApi } from '../support/containers/kubernetes-api.js'
import { Pods, type StatefulSet } from '../support/containers/pods.js'
import { guideSteps } from '../support/deployment-guide.js'
import { jwpScript } from '../support/reference/paths.js'
import { Site } from '../support/reference/site.js'
import { releasedFile } from '../support/releases.js'

const dnsCacheMs = 30_000

async function startApi(t: ExecutionContext, namespace: string) {
  t.timeout(900_000)
  const site = new Site()
  t.teardown(async () => {
    if (!t.passed) t.log(site.logs())
    await site.stop()
  })
  await site.start()
  await startKubernetesApi(site.client)
  const run = (line: string): Promise<string> => site.client.shell(line)
  const follow = async (heading: string, guide?: string): Promise<void> => {
    for (const { command } of guideSteps(heading, guide)) await run(command)
  }
  const pods = new Pods(site, namespace)
  /** Reaches a pod under the client Service's name. */
  const curl = (pod: string, path: string, flags = ''): Promise<string> => {
    const name = `jwp-client.${namespace}:3781`
    return run(
      `curl -fsS --max-time 10 --cacert prod/ca.crt --resolve ${name}:${pods.addressOf(pod)} ${flags} 'https://${name}${path}'`,
    )
  }
  const operate = (line: string): Promise<string> =>
    site.host('jwp-0').run(['sh', '-c', `jwp ${line} --context prod`], { HOME: site.client.folder })
  return { site, run, follow, pods, curl, operate }
}

test('the API server accepts every layout at the Pod Security level restricted, and the enlargement of its volumes', async (t) => {
  const { run, follow, pods } = await startApi(t, 'jwp')
  await follow('Kubernetes')
  const variants = ['', '--name jwp.example --hosts a,b,c,d', '--hosts a', '--no-strict']
  for (const [k, flags] of variants.entries()) {
    await run(`
      kubectl create namespace n${k}
      kubectl label namespace n${k} pod-security.kubernetes.io/warn=restricted
      jwp init n${k} --for kubernetes --namespace n${k} ${flags}
      kubectl apply -k n${k}/kubernetes --warnings-as-errors`)
    t.is(
      (await run(`kubectl -n n${k} get services`)).includes('LoadBalancer'),
      flags.includes('--name'),
      flags,
    )
  }

  await pods.refresh()
  const { items } = JSON.parse(await run('kubectl -n jwp get services,pdb -o json')) as {
    items: { kind: string; metadata: { name: string }; spec: object }[]
  }
  const specOf = (kind: string, name: string) =>
    items.find((each) => each.kind === kind && each.metadata.name === name)!.spec
  t.like(specOf('Service', 'jwp-client'), { selector: { app: 'jwp' }, publishNotReadyAddresses: undefined })
  t.is(pods.sets.length, 2)
  for (const { metadata, spec } of pods.sets) {
    const { labels } = spec.template.metadata
    t.like(specOf('Service', spec.serviceName), {
      selector: labels,
      clusterIP: 'None',
      publishNotReadyAddresses: true,
    })
    t.like(specOf('PodDisruptionBudget', metadata.name), {
      maxUnavailable: 1,
      selector: { matchLabels: labels },
    })
    const podAffinityTerm = { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels: labels } }
    t.like(spec.template.spec, {
      affinity: {
        podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ podAffinityTerm }] },
      },
    })
    const [main] = spec.template.spec.containers
    t.like(main, { image: 'example/jwp:1', imagePullPolicy: 'IfNotPresent' })
    const heap = /--max-old-space-size=(\d+)/.exec(JSON.stringify(main!.env))![1]!
    t.true(2 * bytesOf(`${heap}Mi`) <= bytesOf(main!.resources.limits.memory))
  }

  const help = spawnSync(process.execPath, [jwpScript, 'server', '--help'], { encoding: 'utf8' }).stdout
  const defaultOf = (flag: string): number => bytesOf(help.split(`${flag}=`)[1]!.split('(default:')[1]!)
  const needed =
    defaultOf('--history-bytes') + 2 * defaultOf('--retention-bytes') + defaultOf('--history-min-free')
  const claim = pods.sets.find(({ metadata }) => metadata.name === 'jwp')!.spec.volumeClaimTemplates[0]!.spec
  // The file system takes a few per cent.
  t.true(0.95 * bytesOf(claim.resources.requests.storage) >= needed)

  // What the controllers and a storage driver would do.
  const create = (object: object) => run(`echo '${JSON.stringify(object)}' | kubectl -n jwp create -f -`)
  await create({
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: 'disk' },
    provisioner: 'none',
    allowVolumeExpansion: true,
  })
  for (const name of [0, 1, 2].map((k) => `data-jwp-${k}`)) {
    await create({
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name },
      spec: { ...claim, storageClassName: 'disk' },
    })
    await run(`kubectl -n jwp patch pvc ${name} --subresource status -p '{"status":{"phase":"Bound"}}'`)
  }
  await follow('Enlarging the volumes')
  t.is(await run('kubectl -n jwp get pvc -o jsonpath={..requests.storage}'), '50Gi 50Gi 50Gi')
  await run('jwp init prod --renew && kubectl apply -k prod/kubernetes')
})

function bytesOf(text: string): number {
  const [, amount, unit] = /(\d+)([MG])i/.exec(text)!
  return Number(amount) * 2 ** (unit === 'G' ? 30 : 20)
}

test('a rollout with stale DNS neither splits nor stops the cluster, and pods that lose their volumes are replaced', async (t) => {
  const { run, follow, pods, curl, operate } = await startApi(t, 'jwp')
  await follow('Kubernetes')
  await pods.startAll()
  await operate('users add lamp --new-secret password')
  for (const may of ['publish', 'subscribe']) await operate(`access allow ${may} lamp --who users`)
  await t.throwsAsync(curl('jwp-1', '/client.js', '-H Host:other.example'), { message: /403/ })

  const ready = new Set(['jwp-0', 'jwp-1', 'jwp-2'])
  const acknowledged: number[] = []
  let attempts = 0
  const publish = async (): Promise<void> => {
    const n = ++attempts
    await curl([...ready][n % ready.size]!, '/publish?topic=lamp', `-u lamp:password --json '{"sent":${n}}'`)
    acknowledged.push(n)
  }
  /** While DNS is stale, every step of the rollout must find a cluster that commits. */
  const commits = () =>
    eventually(
      'a message is committed',
      () =>
        publish().then(
          () => true,
          () => false,
        ),
      20_000,
      500,
    )
  const replace = async (pod: string, withClaim = false): Promise<void> => {
    ready.delete(pod)
    await pods.delete(pod, { withClaim })
    void sleep(dnsCacheMs).then(() => pods.announce(pod))
    await pods.start(pod)
    if (/^jwp-\d/.test(pod)) ready.add(pod)
  }
  const roll = async (set: StatefulSet): Promise<void> => {
    for (const pod of pods.namesOf(set).reverse()) {
      await replace(pod, pod.endsWith('-1'))
      // The duration of the setting under test.
      await sleep(1_000 * (set.spec.minReadySeconds ?? 0))
    }
  }
  const secrets = (): string => JSON.stringify(pods.sets.map(({ spec }) => spec.template.spec.volumes))
  const before = secrets()
  await run('jwp init prod --renew && kubectl apply -k prod/kubernetes')
  await pods.refresh()
  t.not(secrets(), before)
  const rollout = Promise.all(pods.sets.map(roll)).then(() => true)
  while (!(await Promise.race([rollout, sleep(2_000, false)]))) await commits()

  const numbersAt = async (pod: string): Promise<number[]> => {
    const page = await curl(pod, '/history?topic=lamp&limit=1000', '-u lamp:password')
    return [...page.matchAll(/"sent":(\d+)/g)].map(([, n]) => Number(n))
  }
  const [first, ...others] = await Promise.all([...ready].map(numbersAt))
  t.deepEqual(others, [first, first])
  t.deepEqual(
    first!.filter((n) => acknowledged.includes(n)),
    acknowledged,
  )
})

test('a single server runs without etcd', async (t) => {
  const { run, pods, operate } = await startApi(t, 'default')
  await run('jwp init prod --for kubernetes --hosts one && kubectl apply -k prod/kubernetes')
  await pods.startAll()
  t.regex(await operate('users add lamp'), /lamp/)
})

test('a cluster from the released manifest runs this release, and is converted with its data', async (t) => {
  const { site, run, follow, pods, operate } = await startApi(t, 'default')
  const manifest = site.client.configure('released.yaml', releasedFile('806bf182', 'deploy/kubernetes.yaml'))
  await run(`kubectl create secret generic jwp --from-literal=secret=old && kubectl apply -f ${manifest}`)
  await follow('Clocks without TLS', 'upgrades')
  await pods.startAll()
  await site.host('jwp-1').shell('jwp pub lamp on --retain -rp 3781')
  for (const pod of ['jwp-0', 'jwp-1', 'jwp-2'])
    await eventually(`${pod} does not miss the clock`, async () =>
      /^jwp_clock_is_lost\S* 0$/m.test(await site.host(pod).shell('curl -fsS localhost:3781/metrics')),
    )

  await follow('In Kubernetes')
  const stoppedAtMs = Date.now()
  await Promise.all(pods.sets.flatMap((set) => pods.namesOf(set)).map((pod) => pods.delete(pod)))
  await pods.startAll()
  t.true(Date.now() - stoppedAtMs < 60_000, `down for ${Date.now() - stoppedAtMs} ms`)
  await operate('users add lamp --new-secret password')
  await operate('access allow subscribe lamp --who users')
  t.regex(await operate('get lamp -u lamp -s password'), /\bon\b/)
})
