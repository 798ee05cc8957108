/** A message that takes longer than all timeouts to cross a real socket, in both directions. */
import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { until } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { collectTexts, join, start } from '../support/real-tree.js'

/** Forwards 40 kB/s. */
function trickle(from: Socket, to: Socket): void {
  const timer = setInterval(() => {
    const bytes = from.read(Math.min(2_000, from.readableLength || 1)) as Buffer | null
    if (bytes !== null) to.write(bytes)
  }, 50)
  from.on('error', () => undefined)
  from.on('close', () => {
    clearInterval(timer)
    to.destroy()
  })
}

async function slowLinkTo(t: ExecutionContext, port: number): Promise<number> {
  const sockets: Socket[] = []
  const proxy = createServer((near) => {
    const far = connect(port, '127.0.0.1')
    sockets.push(near, far)
    trickle(near, far)
    trickle(far, near)
  }).listen(0, '127.0.0.1')
  t.teardown(() => {
    proxy.close()
    for (const socket of sockets) socket.destroy()
  })
  await once(proxy, 'listening')
  return (proxy.address() as AddressInfo).port
}

for (const scheme of ['', 'ws://'])
  test(`a long message crosses a slow link up and down without a redial: ${scheme || 'TCP'}`, async (t) => {
    const server = await start()
    t.teardown(() => server.kill())
    const servers = [`${scheme}127.0.0.1:${await slowLinkTo(t, server.port)}`]
    const connection = await join(t, { servers, limits: { ackWaitMs: 3_000 } })
    const heard = collectTexts(connection)
    const lost: string[] = []
    connection.on('disconnected', (_server, info) => lost.push(info))
    const text = 'é'.repeat(75_000)
    const sent = Promise.all([connection.send({ text }), connection.send({ text: 'behind it' })])
    await Promise.race([sent, once(connection, 'disconnected')])
    t.deepEqual(lost, [])
    await until(() => heard.length === 2)
    t.true(heard[0] === text)
  })
