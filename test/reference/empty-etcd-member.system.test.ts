/** An etcd member that has lost its disk must not form a majority with one that has an old record. */
import { eventually } from '@jwp/transport'
import test from 'ava'
import { JwpDeployment } from '../support/reference/deployment.js'
import { deploy } from '../support/reference/for-test.js'
import { MqttJs } from '../support/reference/stock/mqtt-js.js'

const topics = [1, 2, 3, 4, 5].map((k) => `dev/lamp/${k}`)

test('after a power cut, an empty host and a stale one wait for the host that has the acknowledged messages', async (t) => {
  const deployment = await deploy(t, new JwpDeployment())
  const { site, jwp } = deployment
  const { alpha, beta, gamma } = site
  await site.powerOff(gamma)
  await jwp.untilOneTree([alpha, beta])
  const publish = (topic: string): Promise<string> =>
    jwp.operate(alpha, 'pub', topic, 'on', '--retain', '-u', 'lamp', '-s', site.credentials.passwords.lamp)
  for (const topic of topics)
    await eventually(`${topic} is committed`, () =>
      publish(topic).then(
        () => true,
        () => false,
      ),
    )

  await Promise.all([alpha, beta].map((host) => site.powerOff(host)))
  await beta.newDisk()
  const booting = Promise.all([beta, gamma].map((host) => deployment.bootHost(host)))
  booting.catch(() => undefined)
  const hasWaited = (): boolean =>
    /has no data, and waits: no answer from alpha \(timed out\)$/m.test(beta.programs.get('etcd')!.printed)
  await eventually("beta's etcd member waits for alpha's", hasWaited)
  await t.throwsAsync(jwp.etcdctl(gamma, 'get', 'jwp/clock/cluster'))
  for (const host of [beta, gamma]) t.not((await jwp.status(host))?.role, 'root')

  await Promise.all([deployment.bootHost(alpha), booting])
  await jwp.untilOneTree()
  await eventually("beta's etcd member is replaced", () =>
    beta.programs.get('etcd')!.printed.includes('joins the others under a new id'),
  )
  const mqtt = new MqttJs(site)
  for (const at of site.servers) {
    const reader = await mqtt.connect('backend', { at })
    await reader.subscribe('dev/lamp/#')
    for (const topic of topics) await reader.untilReceived(topic, '{"text":"on"}')
  }
})

test('after the loss of two disks, etcd waits for the operator, and a promotion keeps the last copy', async (t) => {
  const deployment = await deploy(t, new JwpDeployment())
  const { site, jwp } = deployment
  const { alpha, beta, gamma } = site
  const login = ['-u', 'lamp', '-s', site.credentials.passwords.lamp]
  await jwp.operate(alpha, 'pub', topics[0]!, 'on', '--retain', ...login)
  for (const host of [beta, gamma]) {
    await site.powerOff(host)
    await host.newDisk()
  }
  const booting = Promise.all([beta, gamma].map((host) => deployment.bootHost(host)))
  booting.catch(() => undefined)
  await eventually('it says why it waits', () =>
    beta.programs.get('etcd')!.printed.includes('gamma has lost its data too'),
  )

  await alpha.programs.get('etcd')!.leave(10_000)
  await alpha.shell('rm -r /var/lib/jwp-etcd/member')
  jwp.startEtcd(alpha)
  await eventually(
    'alpha is promoted',
    () => jwp.operate(alpha, 'promote', '--accept-loss').catch(() => false),
    undefined,
    1_000,
  )
  await booting
  t.regex(await jwp.operate(gamma, 'get', topics[0]!, ...login), /\bon\b/)
})
