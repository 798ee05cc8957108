/** Servers of release fe26327 and of today cannot join each other. Both sides say so, and what to do. */
import test from 'ava'
import { RealNetwork } from '../support/real-network.js'
import { buildOf } from '../support/releases.js'

const advice = /no protocol version in common: .*release fe26327.*stop all servers/
const wrongHints = /--name|new token|-s <secret>|--tls/

test.serial("today's server refuses one of fe26327", async (t) => {
  const { jwp: program } = await buildOf('fe26327')
  const network = new RealNetwork(t)
  await network.startClock()
  const { port } = await network.startServer('a')
  const argv = ['server', '-lp', String(await network.portFor('b')), '-rp', String(port), '-s', 'aaa']
  const old = network.start('b', 0, argv, {}, { program })
  t.is(await old.ended, 4)
  t.regex(old.printed(), advice)
  t.notRegex(old.printed(), wrongHints)
})

test.serial("today's server and tools explain why they cannot use a server of fe26327", async (t) => {
  const { jwp: program } = await buildOf('fe26327')
  const network = new RealNetwork(t)
  await network.startClock()
  const at = ['-rp', String((await network.startServer('a', undefined, [], { program })).port)]
  const server = network.start('b', 0, [
    'server',
    '-lp',
    String(await network.portFor('b')),
    ...at,
    '-s',
    'aaa',
  ])
  const tools = [
    ['client', '--listen'],
    ['sub', 'news'],
    ['pub', 'news', '{}'],
    ['tree', '-s', 'aaa'],
  ]
  for (const command of [server, ...tools.map((argv) => network.start(argv[0]!, 0, [...argv, ...at]))]) {
    t.not(await command.ended, 0)
    t.regex(command.printed(), /release fe26327.*\ntry: .*(same|server's) JWP version/)
    t.notRegex(command.printed(), wrongHints)
  }
  t.regex(server.printed(), advice)
})
