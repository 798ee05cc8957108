/** Starts a real server with a registered user, and connects as that user's device. */
import { register, type Broadcast, type Connection, type ConnectOptions } from '@jwp/client'
import type { RunningServer, ServerProcessOptions } from '@jwp/server'
import type { ExecutionContext } from 'ava'
import { addressOf, join, start } from './real-tree.js'

export const phone = { username: 'aaron', secret: 'horse', device: 'phone' }

export interface DeviceSetup {
  readonly server: RunningServer
  readonly publisher: Connection
  /** Opens a new connection as the device, as a restarted program would. */
  readonly run: (options?: Partial<ConnectOptions>) => Promise<Connection>
  /** Publishes `{ k }` for each number. */
  readonly publish: (topic: string, numbers: readonly number[]) => Promise<unknown>
}

/** The device has these durable filters, and is offline. */
export async function deviceWith(
  t: ExecutionContext,
  filters: readonly string[],
  serverOptions: Partial<ServerProcessOptions> = {},
): Promise<DeviceSetup> {
  const server = await start(undefined, serverOptions)
  t.teardown(() => server.kill())
  const servers = [addressOf(server)]
  await register({ servers, username: phone.username, secret: phone.secret })
  const publisher = await join(t, { servers })
  const run: DeviceSetup['run'] = (options) => join(t, { servers, ...phone, ...options })
  const first = await run()
  for (const filter of filters) await first.subscribe(filter, { durable: true }).ready
  await first.close()
  const publish: DeviceSetup['publish'] = (topic, numbers) =>
    Promise.all(numbers.map((k) => publisher.send({ k }, { topic })))
  return { server, publisher, run, publish }
}

export const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from }, (_, k) => from + k)

/** Handles the next `count` messages and returns the `k` field of each. */
export async function take(messages: AsyncIterable<Broadcast>, count: number): Promise<unknown[]> {
  const taken: unknown[] = []
  const iterator = messages[Symbol.asyncIterator]()
  for (let next = await iterator.next(); next.done !== true; next = await iterator.next())
    if (taken.push(next.value.activity['k']) === count) break
  // Asking for another marks the last one as handled, and returning puts the other back.
  iterator.next().catch(() => undefined)
  await iterator.return?.()
  return taken
}
