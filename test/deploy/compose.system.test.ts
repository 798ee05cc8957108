/**
 * `jwp init --for compose`: the installer runs against a stand-in for Docker's engine. Compose itself validates and
 * resolves the file, and the services' commands then run in namespaces.
 */
import { join } from 'node:path'
import { eventually } from '@jwp/transport'
import test from 'ava'
import { startContainer, volumeOf } from '../support/containers/container.js'
import { guideSteps } from '../support/deployment-guide.js'
import type { Host } from '../support/reference/host.js'
import { DebianHosts } from '../support/systemd/debian-hosts.js'
import type { SystemdMachine } from '../support/systemd/machine.js'

interface Service {
  readonly image: string
  readonly command: readonly string[]
  readonly group_add: readonly string[]
  readonly restart: string
  readonly volumes: readonly { type: string; source: string; target: string; read_only?: boolean }[]
}

/** Compose parses every command line, and `up` leaves the resolved file for the test. */
const docker = `#!/bin/sh
echo "$*" >>/run/test/docker.log
[ "$1" = compose ] || exit 0
shift
/run/test/docker-compose "$@" --help >/dev/null
case "$*" in *' up '*) /run/test/docker-compose -f /etc/jwp/compose.yaml config --format json >/run/test/up ;; esac
`

async function runServices(host: Host, machine: SystemdMachine): Promise<Record<string, Service>> {
  const resolved = await eventually(
    'the installer starts the services',
    () =>
      machine.run('cat', '/run/test/up').then(
        (text) => text.trimEnd().endsWith('\n}') && text,
        () => false,
      ),
    240_000,
    500,
  )
  const { services } = JSON.parse(String(resolved)) as { services: Record<string, Service> }
  await machine.run('cp', '-a', '/etc/jwp', '/etc/hosts', '/run/test')
  const start = (name: string) => {
    const { image, command, group_add: groups, volumes } = services[name]!
    const mounts = volumes.map(({ type, source, target, read_only }) => {
      const path = type === 'bind' ? machine.pathOf(source.replace('/etc/', '')) : volumeOf(host, source)
      return `${path}:${target}:${read_only ? 'ro' : 'rw'}`
    })
    return startContainer(host, {
      name,
      command: image === 'example/jwp:1' ? ['jwp', ...command] : command,
      groups,
      mounts: [
        `${machine.pathOf('hosts')}:/etc/hosts:ro`,
        `${volumeOf(host, `${name}-tmp`)}:/tmp:rw`,
        ...mounts,
      ],
    })
  }
  for (const name of ['clock', 'server']) start(name)
  const prepared = start('etcd-prepare').output()
  // Before that has finished, etcd must fail. Docker then restarts it.
  if (host.name === 'alpha' && (await start('etcd').ended) === 0)
    throw new Error('etcd has started unprepared')
  await prepared
  start('etcd')
  return services
}

test("each host's services form a cluster, and restart after a reboot", async (t) => {
  t.timeout(600_000)
  const hosts = new DebianHosts(t)
  const { site } = hosts
  t.teardown(() => (t.passed ? undefined : t.log(site.logs())))
  await hosts.start()
  const compose = (await site.client.shell('command -v docker-compose')).trim()
  for (const host of site.servers) {
    const machine = hosts.machine(host)
    await site.client.run(['cp', compose, machine.pathOf('docker-compose')])
    machine.write('docker', docker, 0o755)
    await machine.run('sh', '-ec', 'rm /usr/local/bin/*; cp /run/test/docker /usr/local/bin')
  }
  const [services] = await Promise.all([
    Promise.all(site.servers.map((host) => runServices(host, hosts.machine(host)))),
    hosts.follow('Docker Compose'),
  ])
  for (const step of guideSteps('Three hosts').slice(2)) await hosts.run(step)
  for (const name of ['etcd', 'clock', 'server'])
    t.like(services[0]![name], {
      restart: 'unless-stopped',
      network_mode: 'host',
      user: '1000:1000',
      read_only: true,
    })

  const stopped = async (): Promise<string[]> => {
    const log = await hosts
      .machine(site.beta)
      .run('sh', '-c', 'cat /run/test/docker.log; : >/run/test/docker.log')
    return [...log.matchAll(/ stop (\w+)/g)].map(([, name]) => name!)
  }
  await stopped()
  await hosts.operate('prod/deploy beta')
  t.deepEqual(await stopped(), [])
  await hosts.operate(`echo 'retention-age: 1h' >>prod/settings.yaml; jwp init prod; prod/deploy beta`)
  t.deepEqual(await stopped(), ['server'])

  await hosts.operate('jwp init small --for compose --hosts alpha,beta --no-strict')
  const servicesOf = (host: string): Promise<string> =>
    hosts.operate(
      `IMAGE=jwp JWP_GROUP=1 ETCD_GROUP=2 docker-compose -f ${join('small', host, 'compose.yaml')} config --services | sort`,
    )
  t.deepEqual([await servicesOf('alpha'), await servicesOf('beta')], ['clock\nserver\n', 'server\n'])
})
