/** An exception in a handler closes its connection, is reported, and harms no other connection. */
import { eventually } from '@jwp/transport'
import test from 'ava'
import { RawClient } from './support/raw-client.js'
import { echoLines, localhost, testPort } from './support/test-port.js'

const fail = (where: string): never => {
  throw new Error(where)
}

test('an exception in a JSON-lines, HTTP or WebSocket handler affects only its own connection', async (t) => {
  const errors: string[] = []
  const { port } = await testPort(t, {
    onError: (error) => errors.push((error as Error).message),
    onLines: (connection) => {
      echoLines(connection)
      const echo = connection.onValue!
      connection.onValue = (value, bytes) => (value === 'poison' ? fail('line') : echo(value, bytes))
    },
    onHttp: (request, response) => void (request.url === '/poison' ? fail('request') : response.end('ok')),
    whyNoWebSocket: () => fail('upgrade'),
  })
  const bystander = new RawClient(t, port)
  await bystander.write('1\n')

  await new RawClient(t, port).write('"poison"\n')
  await eventually('the line is reported', () => errors.includes('line') || undefined)
  t.is((await fetch(`http://${localhost}:${port}/poison`)).status, 500)
  await new RawClient(t, port).write(
    'GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n' +
      `Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ${'A'.repeat(22)}==\r\n\r\n`,
  )
  await eventually('the upgrade is reported', () => errors.includes('upgrade') || undefined)

  t.deepEqual(errors, ['line', 'request', 'upgrade'])
  t.is(await (await fetch(`http://${localhost}:${port}/`)).text(), 'ok')
  await bystander.write('2\n')
  t.deepEqual(await bystander.lineCount(2), [{ echo: 1 }, { echo: 2 }])
})
