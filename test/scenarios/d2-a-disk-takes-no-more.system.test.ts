/**
 * D2: a server whose disk is full reports it and leaves gracefully with exit code 1. Its clients continue elsewhere
 * without loss. An unusable data folder is reported at start-up.
 */
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually, freePort } from '@jwp/transport'
import test from 'ava'
import { Audience } from '../support/audience.js'
import { RealNetwork } from '../support/real-network.js'

/**
 * Limits each file to 8 MiB, the initial size of the two journal files. Only a journal's last write can extend past
 * that, which long messages cause within seconds.
 */
const fileLimitKib = 8_192
const paddingBytes = 20_000

test('D2: a server whose disk is full leaves gracefully, and its clients lose nothing', async (t) => {
  const network = new RealNetwork(t)
  await network.startClock()
  await network.startServer('a')
  await network.startServer('b', 'a')
  const folder = join(network.folder, 'data-c')
  await network.startServer('c', 'a', ['--data', folder], { fileLimitKib })
  const audience = new Audience(t, network)
  await audience.join('a', 'b', 'c')
  await audience.publishSteadily({ paddingBytes })

  t.is(await network.server('c').ended, 1)
  const said = network.server('c').printed()
  t.regex(said, /cannot write to .*data-c: file size limit exceeded: raise it/)
  t.regex(said, /stopped: cannot write/)
  await eventually('a has no such child any more', async () =>
    (await network.status('a'))?.children.length === 1 ? true : undefined,
  )
  await audience.untilAcknowledged(100)
  await audience.judge()

  // Without the size limit, the server continues from its stored data.
  await network.startServer('c', 'a', ['--data', folder])
  await eventually('it has caught up, wherever it hangs', async () => {
    const [a, c] = await Promise.all([network.status('a'), network.status('c')])
    return a !== undefined && c?.log.applied === a.log.last ? true : undefined
  })
})

test('D2: a root whose disk is full hands over to its heirs', async (t) => {
  const network = new RealNetwork(t)
  await network.startClock()
  await network.startServer('a', undefined, ['--data', join(network.folder, 'data-a')], { fileLimitKib })
  await network.startServer('b', 'a', ['--data', join(network.folder, 'data-b')])
  await network.startServer('c', 'a', ['--data', join(network.folder, 'data-c')])
  const audience = new Audience(t, network)
  await audience.join('a', 'b', 'c')
  await audience.publishSteadily({ paddingBytes })
  t.is(await network.server('a').ended, 1)
  await network.untilOneTree('b', 'c')
  await audience.untilAcknowledged(100)
  await audience.judge()
})

test('D2: an unusable data folder is reported at start-up, and left unchanged', async (t) => {
  const network = new RealNetwork(t)
  const folder = join(network.folder, 'letters')
  mkdirSync(folder)
  writeFileSync(join(folder, 'letter.txt'), 'dear reader')
  const port = await freePort()
  const server = network.start('x', port, ['server', '-lp', String(port), '--data', folder])
  t.is(await server.ended, 1)
  t.regex(
    server.printed(),
    /^error: .*letters is not empty and is not a JWP data directory \(it contains letter\.txt\)/m,
  )
  t.deepEqual(readdirSync(folder), ['letter.txt'])
})
