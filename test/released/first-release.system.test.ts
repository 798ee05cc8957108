/** Servers of release fe26327 and of today cannot join each other. Both sides say so, and what to do. */
import test from 'ava'
import { RealCluster } from '../support/real-cluster.js'
import { buildOf } from '../support/releases.js'

const advice = /no protocol version in common: .*release fe26327.*stop all servers/
const wrongHints = /--name|new token|-s <secret>|--tls/

test.serial('a current server refuses a server of release fe26327', async (t) => {
  const { jwp: program } = await buildOf('fe26327')
  const cluster = new RealCluster(t)
  await cluster.startClock()
  const { port } = await cluster.startServer('a')
  const argv = ['server', '-lp', String(await cluster.portFor('b')), '-rp', String(port), '-s', 'aaa']
  const old = cluster.start('b', 0, argv, {}, { program })
  t.is(await old.ended, 4)
  t.regex(old.printed(), advice)
  t.notRegex(old.printed(), wrongHints)
})

test.serial(
  'the current server and tools explain why they cannot use a server of release fe26327',
  async (t) => {
    const { jwp: program } = await buildOf('fe26327')
    const cluster = new RealCluster(t)
    await cluster.startClock()
    const at = ['-rp', String((await cluster.startServer('a', undefined, [], { program })).port)]
    const server = cluster.start('b', 0, [
      'server',
      '-lp',
      String(await cluster.portFor('b')),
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
    for (const command of [server, ...tools.map((argv) => cluster.start(argv[0]!, 0, [...argv, ...at]))]) {
      t.not(await command.ended, 0)
      t.regex(command.printed(), /release fe26327.*\ntry: .*(same|server's) JWP version/)
      t.notRegex(command.printed(), wrongHints)
    }
    t.regex(server.printed(), advice)
  },
)
