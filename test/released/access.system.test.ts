/** Access control beside servers of 2d5258b8. */
import { connect, register } from '@jwp/client'
import test from 'ava'
import { RealNetwork } from '../support/real-network.js'
import { buildOf } from '../support/releases.js'

async function run(network: RealNetwork, ...argv: string[]): Promise<string> {
  const command = network.start(argv[0]!, 0, [...argv, '-rp', String(network.server('a').port)])
  await command.ended
  return command.printed()
}

test.serial(
  'the CLI sends no rule of level 4 to an older server, and doctor names that server',
  async (t) => {
    const network = new RealNetwork(t)
    await network.startServer('a', undefined, [], { program: (await buildOf('2d5258b8')).jwp })
    const deny = ['access', 'deny', 'publish']
    t.regex(await run(network, ...deny, 'dev/{user}'), /need feature level 4/)
    t.regex(await run(network, ...deny, 'x', '--who', 'users'), /need feature level 4/)
    t.regex(await run(network, ...deny, 'text/{user}', '--literal'), /done/)
    t.is((await run(network, 'access', 'list')).trim(), 'deny publish text/{user} --who everyone --literal')
    await network.startServer('b', 'a')
    t.regex(await run(network, 'doctor'), /runs an older release: its options cannot be compared/)
  },
)

test.serial(
  'an emptied server with the longer log joins an older cluster, whose rules filter its entries',
  async (t) => {
    const network = new RealNetwork(t)
    const released = { program: (await buildOf('2d5258b8')).jwp }
    const at = (letter: string) => ({ servers: `localhost:${network.server(letter).port}`, username: 'ann' })
    await network.startServer('a', undefined, [], released)
    await network.startServer('b', 'a', [], released)
    await register({ ...at('b'), secret: 'right' })
    await network.kill('a')
    await network.untilOneTree('b')
    network.server('b').child.kill('SIGSTOP')
    await network.startServer('a')
    await register({ ...at('a'), secret: 'guess' })
    const ann = await connect({ ...at('a'), secret: 'guess' })
    await Promise.all(Array.from({ length: 50 }, () => ann.send({})))
    await ann.close()
    network.server('b').child.kill('SIGCONT')
    t.is(await network.untilOneTree('a', 'b'), 'b')
    await (await connect({ ...at('a'), secret: 'right' })).close()
    await t.throwsAsync(connect({ ...at('b'), secret: 'guess' }), { message: /wrong secret/ })
    t.regex(network.server('a').printed(), /discarded 50 messages/)
  },
)
