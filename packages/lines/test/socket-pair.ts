/** Both ends of a connection on loopback, for as long as a test runs. */
import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import type { ExecutionContext } from 'ava'

export async function pair(t: ExecutionContext): Promise<[ours: Socket, theirs: Socket]> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const theirs = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const [[ours]] = (await Promise.all([once(server, 'connection'), once(theirs, 'connect')])) as [
    [Socket],
    [],
  ]
  server.close()
  t.teardown(() => {
    ours.destroy()
    theirs.destroy()
  })
  return [ours, theirs]
}
