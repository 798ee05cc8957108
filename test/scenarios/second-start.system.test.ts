/** Clusters that restart in an earlier cluster's runtime folder: the current flags override remembered contacts. */
import test from 'ava'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually, freePort } from '@jwp/transport'
import { RealNetwork, type JwpProcess } from '../support/real-network.js'

const sixServers = 'a b<a c<a d<b e<d f<d'

test('the six-server tree has its named parents at the second start, too, whichever comes up first', async (t) => {
  const network = new RealNetwork(t)
  await network.startSix()
  await network.untilShape(sixServers)
  await network.kill('a', 'b', 'c', 'd', 'e', 'f')

  const parents = { e: 'd', f: 'd', d: 'b', c: 'a', b: 'a', a: undefined }
  await Promise.all(Object.entries(parents).map(([letter, parent]) => network.startServer(letter, parent)))
  await network.untilShape(sixServers)
  t.is(await network.shape('a', 'b', 'c', 'd', 'e', 'f'), sixServers)
})

test('two former members of one cluster stay separate when restarted without -rp', async (t) => {
  const network = new RealNetwork(t)
  await network.startClock()
  await network.startServer('a')
  await network.startServer('b', 'a')
  for (const letter of ['a', 'b']) {
    const { child, ended } = network.server(letter)
    child.kill('SIGTERM')
    await ended
  }
  await network.startServer('a')
  await network.startServer('b')
  for (const letter of ['a', 'b']) {
    await eventually(`${letter} says that it leaves the other alone`, () =>
      network.server(letter).printed().includes('ignoring 1 server from the previous run') ? true : undefined,
    )
  }
  t.is(await network.shape('a', 'b'), 'a b')
})

test('a killed root rejoins its cluster when restarted with the same command, without a secret', async (t) => {
  const network = new RealNetwork(t)
  await network.startClock()
  const ports = { a: await freePort(), b: await freePort(), c: await freePort() }
  const start = async (letter: keyof typeof ports, parent?: keyof typeof ports): Promise<JwpProcess> => {
    const argv = ['server', '-lp', String(ports[letter]), '--clock', `localhost:${network.clock!.port}`]
    if (parent !== undefined) argv.push('-rp', String(ports[parent]))
    const server = network.start(letter, ports[letter], argv)
    network.servers.set(letter, server)
    await eventually(`${letter} is in a tree`, async () => {
      const role = (await network.status(letter))?.role
      return role === 'root' || role === 'child' ? true : undefined
    })
    return server
  }
  await start('a')
  await start('b', 'a')
  await start('c', 'a')
  await network.kill('a')
  await network.untilOneTree('b', 'c')
  await start('a')
  await network.untilOneTree('a', 'b', 'c')

  // Repeat with a graceful shutdown: the returning server is recognised by its secret.
  const root = await network.untilOneTree('a', 'b', 'c')
  const others = ['a', 'b', 'c'].filter((letter) => letter !== root)
  const { child, ended } = network.server(root)
  child.kill('SIGTERM')
  t.is(await ended, 0)
  await network.untilOneTree(...others)
  await start(root as keyof typeof ports)
  await network.untilOneTree('a', 'b', 'c')
})

test('a server whose parent is gone for good joins servers that it remembers, and says so', async (t) => {
  const network = new RealNetwork(t)
  await network.startClock()
  await network.startServer('a')
  await network.startServer('b', 'a')
  await network.startServer('c', 'a')
  const file = join(network.folder, `contacts-${network.server('c').port}.json`)
  await eventually('c has written down that it knows b', () =>
    existsSync(file) && readFileSync(file, 'utf8').includes(String(network.server('b').port))
      ? true
      : undefined,
  )
  await network.kill('a', 'b', 'c')
  // Without -rp, b ignores its remembered contacts.
  await network.startServer('b')
  const c = await network.startServer('c', 'a')
  await network.untilOneTree('b', 'c')
  t.regex(c.printed(), /is unreachable: also contacting \d servers? from the previous run/)
})
