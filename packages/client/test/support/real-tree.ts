/** A tree of real servers within the process of a test. */
import test, { type ExecutionContext } from 'ava'
import { connect, type Connection, type ConnectOptions } from '@jwp/client'
import { startServer, type RunningServer, type ServerProcessOptions } from '@jwp/server'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join as joinPath } from 'node:path'
import { freePort, until } from '@jwp/transport'

const runtimeFolder = mkdtempSync(joinPath(tmpdir(), 'jwp-client-test-'))
process.env['JWP_RUNTIME_DIR'] = runtimeFolder
test.after.always(() => {
  rmSync(runtimeFolder, { recursive: true, force: true })
})

export const quiet = { silent: true }
/** No process listens there: the root continues with hybrid time. */
export const noClock = { host: '127.0.0.1', port: 1 }

export const start = async (
  parent?: RunningServer,
  options: Partial<ServerProcessOptions> = {},
): Promise<RunningServer> =>
  startServer({
    listenPort: await freePort(),
    balance: false,
    // A busy machine must not reshape the tree.
    silenceLimitMs: 15_000,
    bindHost: '127.0.0.1',
    advertisedHost: '127.0.0.1',
    secret: 'test',
    clock: noClock,
    log: quiet,
    ...options,
    ...(parent === undefined ? {} : { remote: { host: '127.0.0.1', port: parent.port, secret: 'test' } }),
  })

export async function startTree(count: number): Promise<RunningServer[]> {
  const root = await start()
  const servers = [root]
  while (servers.length < count) servers.push(await start(root))
  await until(() => root.status().children.length === count - 1, `a tree of ${count}`)
  return servers
}

export const addressOf = (server: RunningServer): string => `127.0.0.1:${server.port}`

/** Connects, and closes the connection at teardown, since a reconnecting client would keep the process alive. */
export async function join(t: ExecutionContext, options: ConnectOptions): Promise<Connection> {
  const connection = await connect(options)
  t.teardown(() => connection.close({ now: true }))
  return connection
}

export function collectTexts(connection: Connection): string[] {
  const heard: string[] = []
  connection.on('broadcast', ({ activity }) => heard.push(String(activity['text'])))
  return heard
}
