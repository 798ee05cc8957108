/** The configuration files of one host. They name its other files by relative paths, except for etcd's. */
import { isIP } from 'node:net'
import { defaultClockPort, defaultServerPort } from '@jwp/protocol/options'
import { stringify } from 'yaml'
import { clockHostsOf, foundersOf, hasEtcd, type Layout } from './layout.js'

export type Settings = Readonly<Record<string, unknown>>

export const mqttPort = 8_883
/** Not etcd's usual ports, on which Debian's package starts an etcd of its own. */
const etcdPorts = { client: 3_777, peer: 3_778 }
const privateNetworks = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', 'fc00::/7']

const tls = { 'tls-cert': 'server.crt', 'tls-key': 'server.key', 'tls-ca': 'ca.crt' }

/** The DNS name of a host's server. */
export const serverNameOf = ({ target, namespace }: Layout, host: string): string =>
  target === 'kubernetes' ? `${host}.jwp.${namespace}.svc` : host

/** The DNS name of a host's clock and etcd member, which have a pod of their own in Kubernetes. */
export const clockNameOf = ({ target, namespace }: Layout, host: string): string =>
  target === 'kubernetes' ? `${host.replace('jwp', 'jwp-clocks')}.jwp-clocks.${namespace}.svc` : host

/** The names under which clients reach any server. */
export function sharedNamesOf({ target, namespace, name }: Layout): string[] {
  const domains = ['', `.${namespace}`, `.${namespace}.svc`, `.${namespace}.svc.cluster.local`]
  const services = target === 'kubernetes' ? ['jwp-client', 'jwp'] : []
  return [
    ...services.flatMap((service) => domains.map((domain) => service + domain)),
    ...(name ? [name] : []),
  ]
}

/** @param host undefined for Kubernetes, whose pods share the file */
export function serverSettings(layout: Layout, host: string | undefined): Settings {
  const allowed = sharedNamesOf(layout).filter((name) => isIP(name) === 0)
  const clocks = ownFirst(clockHostsOf(layout), host)
  return {
    lp: defaultServerPort,
    ...(host !== undefined && { lh: host }),
    // With proxies, the port is HAProxy's.
    ...(layout.name === undefined && host !== undefined && { 'mqtt-port': mqttPort }),
    peers: foundersOf(layout).map((each) => `${serverNameOf(layout, each)}:${defaultServerPort}`),
    clock: clocks.map((each) => `${clockNameOf(layout, each)}:${defaultClockPort}`),
    data: dataFolder(layout, 'server'),
    strict: layout.strict,
    ...(layout.strict && layout.hosts.length === 1 && { 'min-in-sync': 1 }),
    'secret-file': 'secret',
    'operator-token-file': 'operator-token',
    'http-token-file': 'http-token',
    ...tls,
    anonymous: 'deny',
    registration: 'closed',
    access: 'closed',
    ...(allowed.length > 0 && { 'allow-host': allowed }),
    // Clients outside could not follow a redirect to a server's own name.
    ...((layout.name !== undefined || host === undefined) && { balance: false }),
    ...(layout.name !== undefined && host !== undefined && proxySettings(layout)),
  }
}

function proxySettings({ proxy }: Layout): Settings {
  const [nginx, haproxy] = proxy ?? []
  return {
    'trusted-address': nginx ?? privateNetworks,
    ...(haproxy !== undefined && { 'proxy-protocol-from': haproxy }),
  }
}

export function clockSettings(layout: Layout, host: string): Settings {
  if (!hasEtcd(layout)) return { lp: defaultClockPort, data: dataFolder(layout, 'clock'), ...tls }
  return {
    lp: defaultClockPort,
    advertise: `${clockNameOf(layout, host)}:${defaultClockPort}`,
    peers: ownFirst(clockHostsOf(layout), host).map((each) => etcdUrl(layout, each, 'client')),
    'etcd-cert': 'etcd.crt',
    'etcd-key': 'etcd.key',
    'etcd-ca': 'etcd-ca.crt',
    ...tls,
  }
}

export function etcdSettings(layout: Layout, host: string): Settings {
  // etcd's CA signs for nothing else, so only the clocks and the other members get in.
  const security = {
    'cert-file': '/etc/jwp/etcd.crt',
    'key-file': '/etc/jwp/etcd.key',
    'trusted-ca-file': '/etc/jwp/etcd-ca.crt',
    'client-cert-auth': true,
  }
  return {
    name: host,
    'data-dir': dataFolder(layout, 'etcd'),
    'listen-client-urls': `https://0.0.0.0:${etcdPorts.client}`,
    'advertise-client-urls': etcdUrl(layout, host, 'client'),
    'listen-peer-urls': `https://0.0.0.0:${etcdPorts.peer}`,
    'initial-advertise-peer-urls': etcdUrl(layout, host, 'peer'),
    'initial-cluster': clockHostsOf(layout)
      .map((each) => `${each}=${etcdUrl(layout, each, 'peer')}`)
      .join(),
    'initial-cluster-token': 'jwp',
    'client-transport-security': security,
    'peer-transport-security': { ...security },
    'enable-grpc-gateway': true,
    'heartbeat-interval': 100,
    'election-timeout': 1_000,
    // A member that returns from a partition must not depose the leader.
    'pre-vote': true,
    'auto-compaction-mode': 'periodic',
    'auto-compaction-retention': '1h',
    // etcd keeps this many entries in memory.
    'snapshot-count': 10_000,
    logger: 'zap',
    'log-outputs': ['stderr'],
  }
}

export const settingsFile = (comment: string, settings: Settings): string =>
  `# Written by "jwp init". ${comment}\n${stringify(settings, { lineWidth: 0, version: '1.1' })}`

const etcdUrl = (layout: Layout, host: string, port: keyof typeof etcdPorts): string =>
  `https://${clockNameOf(layout, host)}:${etcdPorts[port]}`

const dataFolder = ({ target }: Layout, program: string): string =>
  target === 'systemd' ? `/var/lib/jwp-${program}` : '/data'

const ownFirst = (hosts: readonly string[], own: string | undefined): string[] => [
  ...hosts.filter((host) => host === own),
  ...hosts.filter((host) => host !== own),
]
