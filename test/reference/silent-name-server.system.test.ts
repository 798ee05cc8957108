/** The first of two name servers is silent, so that every look-up takes just over 5 s. */
import { renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import test from 'ava'
import { caFile } from '../support/reference/credentials.js'
import { JwpDeployment } from '../support/reference/deployment.js'
import { deploy } from '../support/reference/for-test.js'
import type { Host } from '../support/reference/host.js'
import { proxyAddresses, type Site } from '../support/reference/site.js'

const nameServers = Object.values(proxyAddresses)
const script = fileURLToPath(new URL('../support/name-server.js', import.meta.url))

/** A deployment whose servers and client host resolve names at two name servers on the proxies' host. */
class DeploymentWithDns extends JwpDeployment {
  constructor(...settings: ConstructorParameters<typeof JwpDeployment>) {
    super(...settings)
    const { site } = this
    for (const { folder } of [...site.servers, site.client]) {
      rmSync(join(folder, 'etc/hosts'))
      writeFileSync(
        join(folder, 'etc/resolv.conf'),
        nameServers.map((each) => `nameserver ${each}\n`).join(''),
      )
    }
    // A host finds its own name without a name server.
    for (const host of [...site.servers, site.client])
      writeFileSync(
        join(host.folder, 'etc/hosts'),
        `127.0.0.1 localhost\n${site.network.addressOf(host)} ${host.name}\n`,
      )
    for (const k of nameServers.keys()) this.setZone(k, zoneOf(site))
    const start = site.start.bind(site)
    site.start = async (): Promise<void> => {
      await start()
      for (const [k, address] of nameServers.entries())
        await site.proxy
          .start(`dns-${k}`, [process.execPath, script, address, `/etc/jwp/zone-${k}`])
          .untilPrinted('ready')
    }
  }

  setZone(nameServer: number, zone: Record<string, string> | 'silent'): void {
    const folder = join(this.site.proxy.folder, 'jwp')
    writeFileSync(join(folder, 'zone'), JSON.stringify(zone))
    renameSync(join(folder, 'zone'), join(folder, `zone-${nameServer}`))
  }

  /** Publishes with the library, in a command that has never resolved the server's name. */
  publishAt(host: Host): Promise<string> {
    const { client, credentials } = this.site
    const login = ['-u', 'backend', '-s', credentials.passwords.backend]
    return client.run(['jwp', 'pub', 'dev/news', 'hello', '-rh', host.name, '--tls-ca', caFile, ...login])
  }
}

const zoneOf = ({ servers, network }: Site): Record<string, string> =>
  Object.fromEntries(servers.map((host) => [host.name, network.addressOf(host)]))

const slowLookup = /the look-up of \w+ took \d+\.\d s: check the name servers/

for (const strict of [false, true])
  test(`in ${strict ? 'strict' : 'the default'} mode, a failover leaves one root, and commands work`, async (t) => {
    const deployment = await deploy(t, new DeploymentWithDns({ strict }))
    const { site, jwp } = deployment
    const root = await jwp.untilOneTree()
    const others = site.servers.filter((host) => host !== root)
    deployment.setZone(0, 'silent')

    await site.powerOff(root)
    await jwp.untilOneTree(others)
    const foundings = others.filter((host) => /became root/.test(deployment.server(host).printed))
    t.is(foundings.length, 1)

    t.regex(await deployment.publishAt(others[0]!), slowLookup)
    const tree = ['jwp', 'tree', `${others[0]!.name}:3781`, '--tls-ca', caFile]
    const drawn = await site.client.run(tree, { JWP_OPERATOR_TOKEN: site.credentials.operatorToken })
    t.true(others.every(({ name }) => drawn.includes(name)))
    t.true(others.some((host) => slowLookup.test(deployment.server(host).printed)))
  })

test('a server that restarts while look-ups are slow founds no tree of its own', async (t) => {
  const deployment = await deploy(t, new DeploymentWithDns({ strict: false }))
  const { site, jwp } = deployment
  const root = await jwp.untilOneTree()
  const child = site.servers.findLast((host) => host !== root)!
  deployment.setZone(0, 'silent')
  await deployment.restartServer(child)
  t.is(await jwp.untilOneTree(), root)
  t.notRegex(deployment.server(child).printed, /became root/)
})
