/** What operators see of MQTT clients: in commands, in the metrics and on the live page. */
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { eventually } from '@jwp/transport'
import test from 'ava'
import { startChromium } from '../support/chromium.js'
import { RealCluster } from '../support/real-cluster.js'

const program = fileURLToPath(new URL('../../../packages/cli/bin/jwp.js', import.meta.url))

test('operator tools list, count, trace and drain a mosquitto_sub client that logs in with a password', async (t) => {
  const cluster = new RealCluster(t)
  const a = await cluster.startServer('a')
  const b = await cluster.startServer('b', 'a', ['--name', 'beta'])
  const env = { ...process.env, JWP_RUNTIME_DIR: cluster.folder }
  const jwp = async (line: string, { port } = a) => {
    const words = [program, ...line.split(' '), '-rp', String(port)]
    return (await promisify(execFile)(process.execPath, words, { env })).stdout
  }
  await jwp('users add sensor --new-secret horse-battery')
  const start = (name: string, port: number, flags: string) => {
    const login = `-h 127.0.0.1 -p ${port} -u sensor -P horse-battery -q 1 -t a/b`
    return cluster.startCommand(name, 0, `${name} ${login} ${flags}`.split(' '))
  }
  start('mosquitto_pub', a.port, '-m ON --repeat 100000 --repeat-delay 0.05')
  const subscriber = start('mosquitto_sub', b.port, '-i kitchen -c')
  await eventually('a message arrives', () => subscriber.printed().includes('ON') || undefined)

  t.regex(await jwp('users'), /^sensor +kitchen +at beta /m)
  t.notRegex((await jwp('users show sensor')) + (await jwp('users --all')), /away/)
  const top = await jwp('top --count 1')
  t.regex(top, /^beta +1 /m)
  t.regex(top, /^a\/b +[1-9][\d.]* +[1-9]/m)
  t.like(JSON.parse(await jwp('trace a/b --count 1 --json')), {
    user: 'sensor',
    servers: [{ from: 'client' }, { server: 'beta', clients: 1 }],
  })
  t.like(await cluster.metrics('b'), { jwp_clients: 1, jwp_mqtt_clients: 1 })
  const page = await (await startChromium(t)).newPage()
  await page.goto(`http://localhost:${a.port}/tree`)
  await page.getByRole('button', { name: /^Server beta, .*, 1 clients?$/ }).waitFor()

  // mosquitto_sub knows only this server, and reconnects a second after being disconnected.
  const connectedSince = async () => /kitchen .* since (\S+)/.exec(await jwp('users'))?.[1]
  const before = await connectedSince()
  t.truthy(before)
  t.regex(await jwp('drain', b), /beta is drained/)
  t.not(await connectedSince(), before)
})
