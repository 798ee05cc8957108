/** What runs where: the result of the flags of `jwp init`, and of its earlier runs. */
import { CliFailure } from '../../shared/failure/cli-failure.js'
import type { targets } from '../../shared/options/init-options.js'

export interface Layout {
  readonly target: (typeof targets)[number]
  /** The first three keep their roles for the life of the cluster. */
  readonly hosts: readonly string[]
  readonly strict: boolean
  readonly name: string | undefined
  /** The source addresses of nginx and HAProxy, or one for both. */
  readonly proxy: readonly string[] | undefined
  readonly image: string
  readonly namespace: string
}

export type LayoutFlags = { readonly [Key in keyof Layout]?: Layout[Key] | undefined }

/** The other entries of the folder, beside which the hosts' folders lie. */
const reservedNames = ['ca.crt', 'cluster.json', 'deploy', 'proxy', 'secrets', 'settings.yaml']
const maxHosts = 64

/** The hosts that found the cluster, and that every server has as its peers. */
export const foundersOf = ({ hosts }: Layout): readonly string[] => hosts.slice(0, 3)

export const hasEtcd = ({ strict, hosts }: Layout): boolean => strict && hosts.length >= 3

export const clockHostsOf = (layout: Layout): readonly string[] =>
  layout.hosts.slice(0, hasEtcd(layout) ? 3 : 1)

/** @throws CliFailure */
export function planLayout(flags: LayoutFlags, previous: Layout | undefined): Layout {
  const target = flags.target ?? previous?.target ?? 'systemd'
  const asked = flags.hosts ?? previous?.hosts ?? (target === 'kubernetes' ? ['0', '1', '2'] : undefined)
  if (asked === undefined)
    throw CliFailure.usage('a new cluster needs --hosts', 'jwp init prod --hosts alpha,beta,gamma')
  const twice = asked.find((host, k) => asked.indexOf(host) !== k)
  if (twice !== undefined) throw CliFailure.usage(`--hosts names ${twice} twice`, 'name each host once')
  const hosts = target === 'kubernetes' ? asked.map((_, k) => `jwp-${k}`) : asked
  const kept = previous?.hosts.filter((host) => hosts.includes(host)) ?? []
  const layout: Layout = {
    target,
    hosts: [...new Set([...kept, ...hosts])],
    strict: flags.strict ?? previous?.strict ?? true,
    name: flags.name ?? previous?.name,
    proxy: flags.proxy ?? previous?.proxy,
    image: flags.image ?? previous?.image ?? 'jwp',
    namespace: flags.namespace ?? previous?.namespace ?? 'default',
  }
  if (previous !== undefined) checkChange(previous, layout)
  checkHosts(layout)
  checkFlags(flags, layout)
  return layout
}

function checkHosts({ hosts, strict }: Layout): void {
  if (hosts.length > maxHosts) throw CliFailure.usage(`--hosts takes at most ${maxHosts} hosts`)
  const reserved = hosts.find((host) => reservedNames.includes(host))
  if (reserved !== undefined)
    throw CliFailure.usage(`the folder uses the name ${reserved} itself`, "use the host's full DNS name")
  const local = hosts.find((host) => host === 'localhost' || /^(127\.[\d.]+|0\.0\.0\.0)$/.test(host))
  if (local !== undefined && hosts.length > 1)
    throw CliFailure.usage(
      `the other hosts cannot reach ${local}`,
      'for a cluster on one machine, use jwp up',
    )
  if (strict && hosts.length === 2)
    throw CliFailure.usage(
      'two hosts cannot fail over safely: neither can tell a dead peer from a broken link, so the loss of either would stop all commits',
      'use three hosts or one; or add --no-strict for the available mode, in which a partition gives each side its own order',
    )
}

function checkFlags(flags: LayoutFlags, { target, name }: Layout): void {
  if (flags.image !== undefined && target === 'systemd')
    throw CliFailure.usage('--image needs --for compose or --for kubernetes')
  if (flags.namespace !== undefined && target !== 'kubernetes')
    throw CliFailure.usage('--namespace needs --for kubernetes')
  if (flags.proxy === undefined) return
  if (target === 'kubernetes') throw CliFailure.usage('Kubernetes uses a load balancer in place of --proxy')
  if (name === undefined) throw CliFailure.usage('--proxy needs --name')
  if (flags.proxy.length > 2 || flags.proxy[0] === flags.proxy[1])
    throw CliFailure.usage('--proxy takes one address, or two different ones: for nginx, and for HAProxy')
}

/** Refuses what would leave a running cluster without its data, or with servers that reject each other. */
function checkChange(previous: Layout, next: Layout): void {
  const advice = 'for another cluster, use another folder'
  if (previous.target !== next.target)
    throw CliFailure.usage(`this folder is for ${previous.target}, not ${next.target}`, advice)
  if (previous.namespace !== next.namespace && next.target === 'kubernetes')
    throw CliFailure.usage(`this folder is for the namespace ${previous.namespace}`, advice)
  if (previous.strict && !next.strict)
    throw CliFailure.usage('a strict cluster cannot return to the available mode', advice)
  const missing = foundersOf(previous).find((host) => !next.hosts.includes(host))
  if (missing !== undefined)
    throw CliFailure.usage(
      `${missing} is one of the cluster's first three hosts, and cannot be removed`,
      'list all hosts, old and new; to replace a machine, give the new one the same name',
    )
}
