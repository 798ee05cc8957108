/** A fleet's accounts are added through the balancer, and its devices fail over without a slow hash. */
import test from 'ava'
import { caFile, publicName } from '../support/reference/credentials.js'
import { JwpDeployment } from '../support/reference/deployment.js'
import { deploy } from '../support/reference/for-test.js'
import { proxyPorts } from '../support/reference/proxies.js'
import { MqttJs, MqttJsClient } from '../support/reference/stock/mqtt-js.js'

test('devices that were added from a spreadsheet through the balancer resume after a crash without scrypt', async (t) => {
  const deployment = await deploy(t, new JwpDeployment())
  const { site, jwp: servers } = deployment
  const { client, credentials } = site
  credentials.installCertificate(client, 'operator')
  const rows = Array.from({ length: 3_000 }, (_, k) => `sensor-${k};\r\n`).join('')
  const list = client.configure('devices.csv', `\ufeffUser name;Password\r\n${rows}gateway;horse\r\n`)
  const add = async (port: number, file: string): Promise<{ username: string; password: string }[]> => {
    const tls = [
      '--tls-ca',
      caFile,
      '--tls-cert',
      '/etc/jwp/operator.crt',
      '--tls-key',
      '/etc/jwp/operator.key',
    ]
    const argv = ['users', 'add', '--from', file, '--json', '-rh', publicName, '-rp', String(port), ...tls]
    const env = { JWP_OPERATOR_TOKEN: credentials.operatorToken }
    const printed = await client.run([process.execPath, servers.program, ...argv], env)
    return JSON.parse(printed.split('\n').find((line) => line.startsWith('['))!) as never
  }
  const users = await add(proxyPorts.tcp, list)
  t.is(users.length, 3_001)
  // nginx sends each request to another server.
  const saved = users.map(({ username, password }) => `${username},${password}\n`).join('')
  const more = await add(proxyPorts.https, client.configure('more.csv', `${saved}late\n`))
  t.deepEqual(more.slice(0, -1), users)

  const hashes = (): Promise<unknown> =>
    Promise.all([site.alpha, site.beta].map((host) => servers.metric(host, 'jwp_password_hashes_total')))
  const before = await hashes()
  const { program } = new MqttJs(site)
  const url = `mqtts://${publicName}:${proxyPorts.mqtt}`
  const devices = [...users.slice(0, 11), more.at(-1)!].map(
    (user) =>
      new MqttJsClient(program, user.username, url, { ...user, clientId: user.username, clean: false }),
  )
  for (const device of devices) await device.untilConnected()
  await deployment.server(site.gamma).crash()
  await program.until('has resumed a session', () =>
    devices.some((each) => each.events('connect').includes('resumed')),
  )
  for (const device of devices) await device.untilConnected()
  t.deepEqual(await hashes(), before)
})
