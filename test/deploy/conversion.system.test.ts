/** A cluster from the last release's units and guide is upgraded, and then converted to the layout of `jwp init`. */
import { relative } from 'node:path'
import { eventually } from '@jwp/transport'
import test from 'ava'
import { guideSteps } from '../support/deployment-guide.js'
import { inCheckout, jwpScript } from '../support/reference/paths.js'
import { buildOf, releasedFile } from '../support/releases.js'
import { DebianHosts } from '../support/systemd/debian-hosts.js'

const release = '806bf182'

test('a released cluster keeps running after an upgrade, and keeps its data through a conversion of under a minute', async (t) => {
  t.timeout(900_000)
  const released = (await buildOf(release)).jwp
  const hosts = new DebianHosts(t)
  await hosts.start()
  const { servers, alpha } = hosts.site
  const link = (script: string): string =>
    `ln -sf /run/checkout/${relative(inCheckout(''), script)} /usr/local/bin/jwp`
  const untilHealthy = (name: string) =>
    eventually(
      `${name} is healthy`,
      () => hosts.operate(`curl -fs ${name}:3781/healthz`).catch(() => false),
      undefined,
      500,
    )
  for (const host of servers) {
    const machine = hosts.machine(host)
    for (const file of ['jwp-clock.service', 'jwp-server.service', 'clock.yaml', 'server.yaml'])
      machine.write(
        `old/${file}`,
        releasedFile(release, `deploy/systemd/${file}`).replace('lh: alpha', `lh: ${host.name}`),
      )
    machine.write('old/server.env', 'JWP_SECRET=old-secret\nJWP_OPERATOR_TOKEN=old-token\n', 0o600)
    const script = `${link(released)}
      cd /run/test/old; mkdir /etc/jwp; cp -p *.yaml server.env /etc/jwp; cp *.service /etc/systemd/system
      systemctl enable --now jwp-server ${host === alpha ? 'jwp-clock' : ''}`
    await machine.run('sh', '-ec', script)
  }
  for (const { name } of servers) await untilHealthy(name)
  const operate = (line: string) =>
    hosts.machine(alpha).run('sh', '-c', `JWP_OPERATOR_TOKEN=old-token jwp ${line} -rp 3781`)
  await operate('users add lamp --new-secret password')
  await operate(`access allow subscribe 'dev/#' --who users`)
  await operate('pub dev/lamp/before-upgrade on --retain')

  // The steps of "From earlier releases", "Stricter defaults" and "Clocks without TLS" in the upgrade guide.
  for (const host of servers) await hosts.machine(host).run('systemctl', 'stop', 'jwp-server')
  for (const host of servers) {
    const script = `echo 'anonymous: allow' >>/etc/jwp/server.yaml
      ${link(jwpScript)}; systemctl start jwp-server`
    await hosts.machine(host).run('sh', '-ec', script)
  }
  const upgradeClock = `cd /etc/jwp; echo 'bind: 0.0.0.0' >>clock.yaml
    (umask 077; grep JWP_SECRET server.env >clock.env); systemctl restart jwp-clock`
  await hosts.machine(alpha).run('sh', '-ec', upgradeClock)
  for (const { name } of servers) await untilHealthy(name)
  await hosts.operate('jwp pub dev/lamp/after-upgrade on --retain -rh gamma -rp 3781')
  for (const host of servers)
    await eventually(`${host.name} does not miss the clock`, async () =>
      /^jwp_clock_is_lost\S* 0$/m.test(
        await hosts.machine(host).run('curl', '-fsS', 'localhost:3781/metrics'),
      ),
    )

  const [init, ...outage] = guideSteps('Converting a cluster')
  await hosts.run(init!)
  await t.throwsAsync(hosts.operate('prod/deploy'), { message: /server.yaml[^]*server.env[^]*--force/ })
  await untilHealthy('alpha')
  const stoppedAtMs = Date.now()
  for (const step of outage) await hosts.run(step)
  const downMs = Date.now() - stoppedAtMs
  t.log(`down for ${downMs} ms`)
  t.true(downMs < 60_000)
  for (const { name } of servers)
    for (const topic of ['before-upgrade', 'after-upgrade'])
      t.regex(
        await hosts.operate(`jwp get dev/lamp/${topic} -u lamp -s password --context prod -rh ${name}`),
        /\bon\b/,
      )
  t.regex(await hosts.operate('jwp tree --context prod'), /strict/)
})
