/** The servers' command from deploy/kubernetes.yaml, in namespaces of the test's own, with /etc/hosts as the cluster's DNS. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { request } from 'node:http'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { eventually, freePort } from '@jwp/transport'
import test from 'ava'
import { parseAllDocuments } from 'yaml'
import { RealNetwork } from '../support/real-network.js'

interface Manifest {
  readonly spec: {
    readonly template: { readonly spec: { readonly containers: { readonly command: string[] }[] } }
  }
}

const root = new URL('../../../', import.meta.url)
const manifest = parseAllDocuments(readFileSync(new URL('deploy/kubernetes.yaml', root), 'utf8'))
  .at(-1)!
  .toJS() as Manifest
const script = manifest.spec.template.spec.containers[0]!.command[2]!
const canMount = spawnSync('unshare', ['-rm', 'mount', '--bind', '/etc/hosts', '/etc/hosts']).status === 0
const withMount = canMount ? test : test.skip

withMount(
  'a pod waits for the DNS name of its parent, and answers under the names of the service',
  async (t) => {
    const network = new RealNetwork(t)
    const [hosts, lookup, bin] = ['hosts', 'nsswitch.conf', 'bin'].map((name) =>
      join(network.folder, name),
    ) as [string, string, string]
    writeFileSync(hosts, '127.0.0.1 localhost\n')
    writeFileSync(lookup, 'hosts: files\n')
    mkdirSync(bin)
    symlinkSync(fileURLToPath(new URL('packages/cli/bin/jwp.js', root)), join(bin, 'jwp'))
    const port = await freePort()
    const startPod = (name: string, address: string) => {
      const own = script
        .replaceAll('3781', String(port))
        .replace('--data /data', `--data ${network.folder}/${name} --bind ${address}`)
      const mounts = `mount --bind ${hosts} /etc/hosts; mount --bind ${lookup} /etc/nsswitch.conf;`
      return network.startCommand(name, port, ['unshare', '-rm', 'sh', '-c', `${mounts} ${own}`], {
        ...{ HOSTNAME: name, NAMESPACE: 'default', JWP_SECRET: 'secret', JWP_PARENT_SECRET: 'secret' },
        PATH: `${bin}:${dirname(process.execPath)}:${process.env['PATH']}`,
      })
    }
    const statusOf = (host: string, path: string): Promise<number | undefined> =>
      new Promise((resolve) => {
        const asked = request({
          host: '127.0.0.3',
          port,
          path,
          headers: { host: `${host}:${port}` },
          agent: false,
        })
        asked
          .on('response', (answer) => resolve(answer.resume().statusCode))
          .on('error', () => resolve(undefined))
          .end()
      })

    const child = startPod('jwp-1', '127.0.0.3')
    await eventually('it reports the missing name', () => child.printed().includes('jwp-0.jwp') || undefined)
    t.is(await statusOf('jwp', '/healthz'), 503)
    startPod('jwp-0', '127.0.0.2')
    writeFileSync(hosts, '127.0.0.1 localhost\n127.0.0.2 jwp-0.jwp\n127.0.0.3 jwp-1.jwp\n')
    await eventually('it has joined', async () => {
      const status = (await (await fetch(`http://127.0.0.3:${port}/status`)).json()) as { role: string }
      return status.role === 'child' || undefined
    })
    for (const host of ['jwp', 'jwp.default', 'jwp.default.svc.cluster.local', 'jwp-1.jwp.default.svc'])
      t.is(await statusOf(host, '/client.js'), 200, host)
    t.is(await statusOf('other.example', '/client.js'), 403)
  },
)
