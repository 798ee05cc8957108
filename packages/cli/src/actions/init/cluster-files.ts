/** Decides which files each host gets. */
import { parseDocument } from 'yaml'
import { fileModes, type ClusterFolder } from './cluster-folder.js'
import { Credentials, type Authority } from './credentials.js'
import { kustomizationOf } from './kustomization.js'
import { clockHostsOf, foundersOf, hasEtcd, type Layout } from './layout.js'
import { haproxyFile, nginxFile } from './proxy-files.js'
import {
  clockNameOf,
  clockSettings,
  etcdSettings,
  serverSettings,
  settingsFile,
  sharedNamesOf,
  type Settings,
} from './settings.js'
import { shipped } from './shipped.js'
import { userSettings, withUserSettings } from './user-settings.js'

interface Cluster {
  readonly folder: ClusterFolder
  readonly layout: Layout
  readonly credentials: Credentials
  readonly authority: Authority
  readonly etcdAuthority: Authority | undefined
  readonly secrets: readonly (readonly [name: string, text: string])[]
  readonly userSettings: Settings
}

/** The hosts' folders may hold the user's own keys, under any name. */
const gitIgnore = '/*\n!/.gitignore\n!/ca.crt\n!/cluster.json\n!/settings.yaml\n'

/** For health checks, and for `kubectl port-forward`. */
const loopback = ['localhost', '127.0.0.1']

/** @throws CliFailure */
export async function addClusterFiles(folder: ClusterFolder, layout: Layout, renews: boolean): Promise<void> {
  const credentials = new Credentials(folder, renews)
  const previous = folder.previousLayout
  const hadEtcd = previous !== undefined && hasEtcd(previous)
  const cluster: Cluster = {
    folder,
    layout,
    credentials,
    authority: await credentials.authority('JWP CA', 'ca.crt', 'secrets/ca.key', previous !== undefined),
    etcdAuthority: hasEtcd(layout)
      ? await credentials.authority('JWP etcd CA', 'secrets/etcd-ca.crt', 'secrets/etcd-ca.key', hadEtcd)
      : undefined,
    secrets: ['secret', 'operator-token', 'http-token'].map((name) => [name, credentials.secret(name)]),
    userSettings: userSettings(folder, layout),
  }
  if (folder.read('.gitignore') === undefined) folder.put('.gitignore', gitIgnore)
  if (layout.target === 'kubernetes') return addKubernetes(cluster)
  for (const host of layout.hosts) await addHost(cluster, host)
  const deploy = shipped('init/deploy').replace(/^hosts=.*/m, `hosts='${layout.hosts.join(' ')}'`)
  folder.generate('deploy', deploy, fileModes.program)
  if (layout.name !== undefined) await addProxy(cluster, layout.name)
}

async function addHost(cluster: Cluster, host: string): Promise<void> {
  const { folder, layout } = cluster
  const hasClock = clockHostsOf(layout).includes(host)
  const programs = [
    ...(hasClock && hasEtcd(layout) ? ['etcd'] : []),
    ...(hasClock ? ['clock'] : []),
    'server',
  ]
  await addServer(cluster, host, host, [host])
  if (hasClock) await addClocks(cluster, host, { [host]: '' })
  if (layout.target === 'compose') folder.generate(`${host}/compose.yaml`, composeFile(programs))
  else
    for (const each of programs)
      folder.generate(`${host}/jwp-${each}.service`, shipped(`systemd/jwp-${each}.service`))
  const variables = {
    host,
    runner: layout.target,
    programs: programs.join(' '),
    founders: foundersOf(layout).join(' '),
    ...(layout.target === 'compose' && { image: layout.image }),
  }
  const lines = Object.entries(variables).map(([name, value]) => `${name}='${value}'\n`)
  folder.generate(`${host}/host.env`, `# Written by "jwp init", for the installer.\n${lines.join('')}`)
  folder.generate(`${host}/install`, shipped('init/install'), fileModes.program)
}

function composeFile(programs: readonly string[]): string {
  const document = parseDocument(shipped('init/compose.yaml'))
  for (const program of ['etcd', 'clock'].filter((each) => !programs.includes(each))) {
    for (const service of [program, `${program}-prepare`]) document.deleteIn(['services', service])
    document.deleteIn(['volumes', program])
  }
  return document.toString({ lineWidth: 0 })
}

/** The pods of a StatefulSet mount one Secret, so they share their certificates. */
async function addKubernetes(cluster: Cluster): Promise<void> {
  const { folder, layout } = cluster
  const pods = ['jwp', 'jwp-clocks'].map((service) => `*.${service}.${layout.namespace}.svc`)
  await addServer(
    cluster,
    'kubernetes',
    undefined,
    pods.flatMap((name) => [name, `${name}.cluster.local`]),
  )
  const suffixes = clockHostsOf(layout).map((host, k) => [host, `-jwp-clocks-${k}`] as const)
  await addClocks(cluster, 'kubernetes', Object.fromEntries(suffixes))
  folder.generate('kubernetes/kubernetes.yaml', shipped('init/kubernetes.yaml'))
  folder.generate('kubernetes/kustomization.yaml', kustomizationOf(layout))
}

async function addServer(
  cluster: Cluster,
  into: string,
  host: string | undefined,
  names: readonly string[],
): Promise<void> {
  const { folder, layout, credentials, authority } = cluster
  const settings = withUserSettings(serverSettings(layout, host), cluster.userSettings)
  const file = settingsFile('Put your own keys into settings.yaml, and run it again.', settings)
  // The user's keys may include a password.
  folder.generate(`${into}/server.yaml`, file, fileModes.secret)
  for (const [name, text] of cluster.secrets) folder.put(`${into}/${name}`, text, fileModes.secret)
  folder.put(`${into}/ca.crt`, authority.cert)
  await credentials.certificate(`${into}/server`, authority, [
    ...names,
    ...sharedNamesOf(layout),
    ...loopback,
  ])
}

/** @param suffixes for each host, what follows `clock` and `etcd` in the names of its files */
async function addClocks(
  cluster: Cluster,
  into: string,
  suffixes: Readonly<Record<string, string>>,
): Promise<void> {
  const { folder, layout, credentials, etcdAuthority } = cluster
  for (const [host, suffix] of Object.entries(suffixes)) {
    folder.generate(
      `${into}/clock${suffix}.yaml`,
      settingsFile("The clock's settings.", clockSettings(layout, host)),
    )
    if (etcdAuthority === undefined) return
    const comment = 'Start etcd only with the copy that "jwp etcd prepare" makes of this file.'
    folder.generate(`${into}/etcd${suffix}.yaml`, settingsFile(comment, etcdSettings(layout, host)))
  }
  folder.put(`${into}/etcd-ca.crt`, etcdAuthority!.cert)
  const names = Object.keys(suffixes).map((host) => clockNameOf(layout, host))
  await credentials.certificate(`${into}/etcd`, etcdAuthority!, [...names, 'localhost'])
}

async function addProxy({ folder, layout, credentials, authority }: Cluster, name: string): Promise<void> {
  folder.generate('proxy/haproxy.cfg', haproxyFile(layout))
  folder.generate('proxy/nginx.conf', nginxFile(layout))
  folder.generate('proxy/install', shipped('init/install-proxy'), fileModes.program)
  folder.put('proxy/ca.crt', authority.cert)
  await credentials.certificate('proxy/proxy', authority, [name], { isProxy: true })
}
