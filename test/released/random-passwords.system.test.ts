/** Generated passwords during an upgrade from release fde71e2d, whose servers know only scrypt. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from '@jwp/client'
import test from 'ava'
import { RealCluster } from '../support/real-cluster.js'
import { buildOf } from '../support/releases.js'

test('generated passwords work at an old server, and get the fast hash only from feature level 7', async (t) => {
  const cluster = new RealCluster(t)
  const { jwp: program } = await buildOf('fde71e2d')
  const old = await cluster.startServer('a', undefined, [], { program })
  const b = await cluster.startServer('b', 'a')
  let runs = 0
  const jwp = async (port: number, ...argv: string[]): Promise<string> => {
    const command = cluster.start(`command-${++runs}`, 0, [...argv, '-rp', String(port)])
    await command.ended
    return command.printed()
  }
  const logIn = async (port: number, username: string, printed: string): Promise<void> => {
    const [, secret] = new RegExp(`${username}(?:,|: )(\\w{24})`).exec(printed) ?? t.fail(printed)
    await (await connect({ servers: `localhost:${port}`, username, secret })).close()
  }
  const list = join(cluster.folder, 'list')
  writeFileSync(list, 'lamp\n')
  t.regex(await jwp(old.port, 'users', 'add', '--from', list), /does not support/)
  await logIn(b.port, 'ann', await jwp(old.port, 'users', 'add', 'ann'))
  const early = await jwp(b.port, 'users', 'add', '--from', list)
  t.regex(early, /below feature level 7/)
  await logIn(old.port, 'lamp', early)

  await cluster.kill('a')
  await cluster.untilOneTree('b')
  const a = await cluster.startServer('a', 'b')
  t.notRegex(await jwp(b.port, 'level', '7'), /error/)
  writeFileSync(list, 'door\n')
  await logIn(a.port, 'door', await jwp(b.port, 'users', 'add', '--from', list))
  t.regex(await (await fetch(`http://localhost:${a.port}/metrics`)).text(), /^jwp_password_hashes_total 0$/m)
  await logIn(a.port, 'lamp', early)
})
