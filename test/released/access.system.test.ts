/** Access control in a cluster that includes servers of release 2d5258b8. */
import { connect, register } from '@jwp/client'
import test from 'ava'
import { RealCluster } from '../support/real-cluster.js'
import { buildOf } from '../support/releases.js'

async function run(cluster: RealCluster, ...argv: string[]): Promise<string> {
  const command = cluster.start(argv[0]!, 0, [...argv, '-rp', String(cluster.server('a').port)])
  await command.ended
  return command.printed()
}

test.serial(
  'the CLI sends an older server no ACL rule that needs feature level 4, and jwp doctor names that server',
  async (t) => {
    const cluster = new RealCluster(t)
    await cluster.startServer('a', undefined, [], { program: (await buildOf('2d5258b8')).jwp })
    const deny = ['access', 'deny', 'publish']
    t.regex(await run(cluster, ...deny, 'dev/{user}'), /need feature level 4/)
    t.regex(await run(cluster, ...deny, 'x', '--who', 'users'), /need feature level 4/)
    t.regex(await run(cluster, ...deny, 'text/{user}', '--literal'), /done/)
    t.is((await run(cluster, 'access', 'list')).trim(), 'deny publish text/{user} --who everyone --literal')
    await cluster.startServer('b', 'a')
    t.regex(await run(cluster, 'doctor'), /runs an older release: its options cannot be compared/)
  },
)

test.serial(
  "a wiped server joins a cluster on an older release despite having the longer log, and the cluster's ACLs filter its entries",
  async (t) => {
    const cluster = new RealCluster(t)
    const released = { program: (await buildOf('2d5258b8')).jwp }
    const at = (letter: string) => ({ servers: `localhost:${cluster.server(letter).port}`, username: 'ann' })
    await cluster.startServer('a', undefined, [], released)
    await cluster.startServer('b', 'a', [], released)
    await register({ ...at('b'), secret: 'right' })
    await cluster.kill('a')
    await cluster.untilOneTree('b')
    cluster.server('b').child.kill('SIGSTOP')
    await cluster.startServer('a')
    await register({ ...at('a'), secret: 'guess' })
    const ann = await connect({ ...at('a'), secret: 'guess' })
    await Promise.all(Array.from({ length: 50 }, () => ann.send({})))
    await ann.close()
    cluster.server('b').child.kill('SIGCONT')
    t.is(await cluster.untilOneTree('a', 'b'), 'b')
    await (await connect({ ...at('a'), secret: 'right' })).close()
    await t.throwsAsync(connect({ ...at('b'), secret: 'guess' }), { message: /wrong secret/ })
    t.regex(cluster.server('a').printed(), /discarded 50 messages/)
  },
)
