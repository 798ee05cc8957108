import { createServer, type AddressInfo } from 'node:net'
import test from 'ava'
import { listenHostsOf, listenOnAll, reachesNetwork } from '@jwp/transport/internal'

test('only a given network address makes a process listen on a network', (t) => {
  const cases = [
    [undefined, undefined, false],
    [undefined, 'localhost', false],
    [undefined, '127.0.0.2', false],
    ['localhost', 'alpha.lan', false],
    ['127.0.0.1', undefined, false],
    [undefined, 'alpha.lan', true],
    [undefined, '127.example.org', true],
    ['0.0.0.0', undefined, true],
    ['::', undefined, true],
    ['192.0.2.7', 'localhost', true],
  ] as const
  for (const [bind, advertised, expected] of cases)
    t.is(reachesNetwork(listenHostsOf(bind, advertised)), expected, `${bind} ${advertised}`)
})

test('the loopback addresses share one port, which a second process cannot take', async (t) => {
  const hosts = listenHostsOf(undefined)
  const servers = await listenOnAll(hosts, 0, createServer)
  t.teardown(() => servers.forEach((server) => server.close()))
  const addresses = servers.map((server) => server.address() as AddressInfo)
  t.is(addresses[0]!.address, '127.0.0.1')
  t.true(addresses.every(({ address, port }) => hosts!.includes(address) && port === addresses[0]!.port))
  await t.throwsAsync(listenOnAll(hosts, addresses[0]!.port, createServer), { code: 'EADDRINUSE' })
})
