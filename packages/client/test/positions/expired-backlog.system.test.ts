/** The quickstart's subscriber, which has no listener for `gap`, still tells its user what it has lost. */
import { once } from 'node:events'
import { eventually } from '@jwp/transport'
import test from 'ava'
import { deviceWith, range } from '../support/device.js'

test('a durable subscriber whose backlog has expired causes a warning of the process', async (t) => {
  const { server, run, publish } = await deviceWith(t, ['orders/#'], { backlogMs: 1_000, retentionMs: 1_000 })
  const [receipt] = (await publish('orders/new', range(0, 10))) as { index: number }[]
  await eventually('the orders have expired', () => {
    const { log, history } = server.status()
    return log.first > receipt!.index + 9 && history!.messages === 0
  })
  const warned = once(process, 'warning')
  const connection = await run({ broadcasts: false })
  void connection.subscribe('orders/#', { durable: true }).forEach(() => t.fail())
  const [{ name, message }] = (await warned) as [Error]
  t.is(name, 'JwpWarning')
  t.true(Number(/^up to (\d+) messages were lost/.exec(message)?.[1]) >= 10, message)
})
