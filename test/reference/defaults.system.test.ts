/** What another host can do with servers that have default settings. */
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import type { Host } from '../support/reference/host.js'
import { Site } from '../support/reference/site.js'

async function startSite(t: ExecutionContext): Promise<Site> {
  const site = new Site()
  t.teardown(async () => {
    if (!t.passed) t.log(site.logs())
    await site.stop()
  })
  await site.start()
  return site
}

/** Runs a shell command, and returns its output and exit code. */
const attempt = (host: Host, command: string): Promise<string> =>
  host.shell(`${command} 2>&1 </dev/null && echo "exit 0" || echo "exit $?"`)

/** Starts `jwp`, and waits until the server on this address is healthy. */
async function start(host: Host, words: string, address = 'localhost:3781') {
  const program = host.start(address, ['jwp', ...words.split(' ')])
  await eventually(`${address} is healthy`, async () =>
    (await attempt(host, `curl -sf http://${address}/healthz`)).endsWith('exit 0\n') ? true : undefined,
  )
  return program
}

const refusedByKernel = /exit 7\n$/

test('another host cannot connect to jwp server or jwp up', async (t) => {
  const { alpha, beta, client } = await startSite(t)
  const server = await start(alpha, 'server -lp 3781 --mqtt-port 1883')
  await start(beta, 'up --servers 2', 'localhost:3782')
  t.regex(server.printed, /only this machine can connect.*--bind/)
  for (const address of ['alpha:3781', 'alpha:1883', 'beta:3781', 'beta:3782', 'beta:3779'])
    t.regex(await attempt(client, `curl -s http://${address}/history`), refusedByKernel, address)
  t.regex(await attempt(client, 'jwp pub -rh alpha a on'), /--bind/)
  for (const address of ['127.0.0.1', 'localhost'])
    t.regex(await attempt(alpha, `jwp pub -rh ${address} a on`), /exit 0/)
})

test('a server on the network admits strangers from other hosts only if it is told to', async (t) => {
  const { alpha, beta, client } = await startSite(t)
  await start(alpha, 'server -lp 3781 -lh alpha -ms aaa')
  const strangers = [
    'jwp pub -rh alpha a on',
    'curl -sS --fail-with-body "http://alpha:3781/history?topic=%23"',
    'curl -sS --fail-with-body -H "content-type: application/json" -d {} "http://alpha:3781/publish?topic=a"',
  ]
  for (const command of strangers) t.regex(await attempt(client, command), /--anonymous allow/, command)
  const mqtt = 'mosquitto_pub -h alpha -p 3781 -q 1 -t a -m on'
  t.regex(await attempt(client, mqtt), /not authori[sz]ed/)
  const register = 'jwp client -rh alpha -u eve'
  t.regex(await attempt(client, register), /--registration open/)
  t.regex(await attempt(alpha, 'jwp pub a on'), /exit 0/)
  await alpha.shell('printf %s "correct horse" | install -m 600 /dev/stdin secret')
  await alpha.run(['jwp', 'users', 'add', 'ann', '--new-secret-file', 'secret'])
  t.regex(await attempt(client, 'jwp pub -rh alpha -u ann -s "correct horse" a on'), /exit 0/)

  await start(alpha, 'clock', 'localhost:3779')
  await start(
    beta,
    'server -lp 3781 -lh beta -rh alpha -rp 3781 -s aaa --anonymous allow --registration open',
  )
  await eventually('the first server has the settings', async () =>
    (await attempt(alpha, 'jwp log --admin')).includes('--registration open') ? true : undefined,
  )
  for (const command of [...strangers, mqtt, register])
    t.regex(await attempt(client, command), /exit 0/, command)
})

for (const address of ['0.0.0.0', '10.0.0.11'])
  test(`jwp up --bind ${address} serves other hosts, and keeps its clock to itself`, async (t) => {
    const { alpha, client } = await startSite(t)
    const up = await start(alpha, `up --bind ${address} --anonymous allow`, 'alpha:3783')
    for (const port of [3781, 3783])
      t.regex(await attempt(client, `jwp pub -rh alpha -rp ${port} a on`), /exit 0/)
    t.regex(await attempt(client, 'curl -s http://alpha:3779/healthz'), refusedByKernel)
    t.regex(await attempt(alpha, 'jwp doctor'), /exit 0/, up.printed)
  })

test('a cluster that a network can reach takes no restriction that a restart would forget', async (t) => {
  const { alpha, beta } = await startSite(t)
  const restrictions = [
    'access deny subscribe secret',
    'access allow group mailer --who users',
    'users ban eve',
  ]
  await start(alpha, 'server -lp 3781')
  await alpha.run(['jwp', 'users', 'add', 'eve'])
  t.regex(await attempt(alpha, 'jwp access deny publish news'), /exit 0/)
  await start(alpha, 'server -lp 3782 -rp 3781 --bind 0.0.0.0', 'localhost:3782')
  await eventually('the first server knows of the network', async () =>
    (await attempt(alpha, 'jwp log --admin')).includes('without --data') ? true : undefined,
  )
  for (const port of [3781, 3782])
    for (const words of restrictions)
      t.regex(
        await attempt(alpha, `jwp ${words} -rp ${port}`),
        /nothing was changed.*--data[^]*exit 1/,
        words,
      )

  await start(beta, 'server -lp 3781 -lh beta --data /var/lib/jwp')
  await beta.run(['jwp', 'users', 'add', 'eve'])
  for (const words of restrictions) t.regex(await attempt(beta, `jwp ${words}`), /exit 0/, words)
})
