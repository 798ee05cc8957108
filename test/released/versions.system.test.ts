import { newestLevel, softwareVersion } from '@jwp/protocol'
import test from 'ava'
import { RealCluster } from '../support/real-cluster.js'
import { buildOf } from '../support/releases.js'

test('jwp tree and jwp level show every version in a cluster with release 1e06946f', async (t) => {
  const old = { program: (await buildOf('1e06946f')).jwp }
  const cluster = new RealCluster(t)
  await cluster.startClock()
  await cluster.startServer('a', undefined, ['--name', 'a'], old)
  await cluster.startServer('b', 'a', ['--name', 'b'])
  await cluster.startServer('c', 'a', ['--name', 'c'], old)
  const run = async (server: string, argv: readonly string[], release = {}): Promise<string> => {
    const command = cluster.start(
      'jwp',
      0,
      [...argv, '-rp', String(cluster.server(server).port)],
      {},
      release,
    )
    return `${await command.ended}\n${command.printed()}`
  }
  const bothBehind = new RegExp(`^0\n.*without support for level ${newestLevel}: a, c\\.`, 's')

  for (const server of ['a', 'b']) {
    const level = await run(server, ['level'])
    for (const output of [level, await run(server, ['tree']), await run(server, ['tree'], old)])
      for (const [name, version] of Object.entries({ a: '0.4.0', b: softwareVersion, c: '0.4.0' }))
        t.regex(output, new RegExp(`^\\W*${name} .* jwp ${version}`, 'm'))
  }
  t.regex(await run('b', ['level']), bothBehind)
  t.regex(await run('b', ['level', String(newestLevel)]), /^1\n.*upgrade JWP on a, c$/ms)
  t.regex(await run('b', ['level'], old), bothBehind)
})
