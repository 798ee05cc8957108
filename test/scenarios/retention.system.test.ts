/** `jwp retention` and `jwp purge` against a real server. */
import { connect } from '@jwp/client'
import test from 'ava'
import { RealCluster } from '../support/real-cluster.js'

test('retention policies are set, listed and removed, purges are audited, and invalid arguments are rejected', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  await cluster.startOnDisk('a')
  const port = await cluster.portFor('a')
  const jwp = async (...argv: string[]): Promise<string> => {
    const command = cluster.start(argv[0]!, 0, [...argv, '-rp', String(port)])
    return `${await command.ended} ${command.printed()}`
  }
  const writer = await connect({ servers: [`localhost:${port}`] })
  t.teardown(() => writer.close({ now: true }))
  await writer.send({ is: 'on' }, { topic: 'lamp', retain: true })

  t.regex(await jwp('retention', 'set', '$user/#', '--age', '30d', '--bytes', '2GiB'), /^0 done/)
  t.regex(await jwp('retention', 'list'), /\$user\/# +30d +- +2GiB\n\(default\) +10min/)
  for (const age of ['0', '0s', '30']) t.regex(await jwp('retention', 'set', 'chat/#', '--age', age), /^2 /)
  t.regex(await jwp('purge', 'chat/*'), /^0 [^]*taken literally: the only wildcards are/)
  t.regex(await jwp('retention', 'remove', 'chat/#'), /^1 /)
  t.regex(await jwp('purge', 'lamp'), /^0 done/)
  t.regex(await jwp('log', '--admin'), /retention set \$user\/# --age 30d --bytes 2GiB[^]*purge lamp/)
})
