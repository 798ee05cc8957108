import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { createServer, type AddressInfo } from 'node:net'
import { freePort, freePortRange, freePorts } from '@jwp/transport'
import test from 'ava'

test('freePorts returns distinct, bindable ports outside the ephemeral range', async (t) => {
  const ports = await freePorts(20, '127.0.0.1')
  t.is(new Set(ports).size, 20)
  t.true(ports.every((port) => port > 1_023 && port < 32_768))
  const listening = ports.map((port) => createServer().listen(port, '127.0.0.1'))
  await Promise.all(listening.map((server) => once(server, 'listening')))
  t.deepEqual(
    listening.map((server) => (server.address() as AddressInfo).port),
    ports,
  )
  for (const server of listening) server.close()
})

test('freePortRange returns consecutive free ports', async (t) => {
  const first = await freePortRange(10)
  const listening = Array.from({ length: 10 }, (_, at) => createServer().listen(first + at))
  await t.notThrowsAsync(Promise.all(listening.map((server) => once(server, 'listening'))))
  for (const server of listening) server.close()
})

test('another process is not given a port that is reserved but not yet listened on', async (t) => {
  for (const port of [await freePort(), (await freePortRange(3)) + 2]) {
    // Rig Math.random, so that the child process tries the reserved port first.
    const program = `
      import { freePort } from '@jwp/transport'
      const { random } = Math
      Math.random = () => ((Math.random = random), ${(port - 15_000 + 0.5) / 17_000})
      console.log(await freePort())`
    const given = execFileSync(process.execPath, ['--input-type=module', '--eval', program], {
      encoding: 'utf8',
    })
    t.regex(given, /^\d+\n$/)
    t.not(Number(given), port)
  }
})

test('freePorts fails with EADDRNOTAVAIL for an address that this machine lacks', async (t) => {
  await t.throwsAsync(freePorts(1, '192.0.2.1'), { code: 'EADDRNOTAVAIL' })
})
