/** Topics are names on messages: however many there are, they take no memory beyond the log and the history's capacity. */
import test from 'ava'
import { flood } from '../support/flood.js'
import { LineClient } from '../support/line-client.js'
import { RealCluster } from '../support/real-cluster.js'

const mebibyte = 1_048_576
/** Allows for compiled code, uncollected garbage and messages in flight. A leak of 1 KiB per topic would equal it. */
const slackBytes = 200 * mebibyte

test('200,000 topics use no lasting memory, and other clients are unaffected', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  const { port } = await cluster.startServer('a', undefined, ['--retention-bytes', '16MiB'])
  const before = await cluster.metrics('a')
  await flood(port, { count: 200_000, textBytes: 10, topicOf: (k) => `fleet/${k}/state` })
  const after = await cluster.metrics('a')
  const grown = after['process_resident_memory_bytes']! - before['process_resident_memory_bytes']!
  t.true(grown < after['jwp_log_bytes']! + slackBytes, `${Math.round(grown / mebibyte)} MiB more`)
  t.log(`${Math.round(grown / mebibyte)} MiB more`)
  const other = new LineClient(t, port)
  t.is((await other.ask({ command: 'LOGIN', username: 'anonymous' }))['command'], 'LOGIN_SUCCESS')
})
