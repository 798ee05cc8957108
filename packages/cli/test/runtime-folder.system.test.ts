/** Unusable folders: a server runs without its runtime folder, but not without its data folder. */
import test, { type ExecutionContext } from 'ava'
import { existsSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePort, freePorts, waitUntil } from '@jwp/transport'
import { JwpSession } from './support/jwp-session.js'

const session = (t: ExecutionContext): JwpSession => {
  const made = new JwpSession()
  t.teardown(() => made.close())
  return made
}

/** Without a usable folder, a cluster keeps its record at the clock. @returns the variable that names it */
async function startClock(jwp: JwpSession): Promise<{ JWP_CLOCK: string }> {
  const port = await freePort()
  await jwp.startUntil(`clock -lp ${port}`, /listening/)
  return { JWP_CLOCK: `localhost:${port}` }
}

const warnings = (text: string): number => (text.match(/cannot use the runtime directory/g) ?? []).length

test('without a runtime folder, servers warn once, and still run, join and stop gracefully', async (t) => {
  const jwp = session(t)
  const clock = await startClock(jwp)
  writeFileSync(join(jwp.folder, 'file'), '')
  // Node's recursive mkdir hangs on the first path. The second is unwritable even for root, like a read-only disk.
  for (const folder of ['/proc/jwp', join(jwp.folder, 'file', 'below')]) {
    const environment = { ...clock, JWP_RUNTIME_DIR: folder }
    const [first, second] = await freePorts(2)
    const root = await jwp.startUntil(`server -lp ${first} -ms aaa`, /became root/, environment)
    const child = await jwp.startUntil(`server -lp ${second} -rp ${first} -s aaa`, /attached to/, environment)
    await jwp.until(root, /the record is kept at the clock[^]*child .* joined/)
    for (const running of [child, root]) {
      running.child.kill('SIGTERM')
      const ended = await running.ended
      t.is(ended.exitCode, 0, folder)
      t.is(warnings(ended.stderr), 1, ended.stderr)
    }
    const tree = await jwp.run('tree', environment)
    t.is(tree.exitCode, 5)
    t.regex(tree.stderr, /^error: the runtime folder cannot be read: .*\ntry: jwp tree <host:port> -s/)
  }
})

test('a runtime folder may be a link, and may be removed while servers run', async (t) => {
  const jwp = session(t)
  mkdirSync(join(jwp.folder, 'real'))
  symlinkSync(join(jwp.folder, 'real'), join(jwp.folder, 'link'))
  const environment = { ...(await startClock(jwp)), JWP_RUNTIME_DIR: join(jwp.folder, 'link') }
  const [first, second] = await freePorts(2)
  const root = await jwp.startUntil(`server -lp ${first} -ms aaa`, /became root/, environment)
  t.is((await jwp.run('tree', environment)).exitCode, 0)
  rmSync(join(jwp.folder, 'real'), { recursive: true })
  await jwp.startUntil(`server -lp ${second} -rp ${first} -s aaa`, /attached to/, environment)
  root.child.kill('SIGTERM')
  t.is((await root.ended).exitCode, 0)
})

test('if its runtime folder is removed, a server warns at most once and recreates its entry', async (t) => {
  const jwp = session(t)
  const folder = join(jwp.folder, 'real')
  const environment = { JWP_RUNTIME_DIR: folder }
  const [first, second] = await freePorts(2)
  const root = await jwp.startUntil(`server -lp ${first} -ms aaa`, /became root/, environment)
  const child = await jwp.startUntil(`server -lp ${second} -rp ${first}`, /attached to/, environment)
  // First make the folder unusable, by replacing it with a file.
  rmSync(folder, { recursive: true })
  writeFileSync(folder, '')
  await jwp.until(root, /cannot use the runtime directory/)
  rmSync(folder)
  for (const server of [root, child])
    await jwp.until(server, /recreated this server's missing entry in the runtime directory/)
  const tree = await jwp.run('tree', environment)
  t.is(tree.exitCode, 0, tree.stderr)
  t.regex(tree.stdout, new RegExp(`localhost:${second}`))
  const contacts = join(folder, `contacts-${second}.json`)
  await waitUntil(() => existsSync(contacts), { everyMs: 20, limitMs: 10_000 })
  t.true(existsSync(contacts))
  for (const server of [child, root]) {
    server.child.kill('SIGTERM')
    const { exitCode, stderr } = await server.ended
    t.is(exitCode, 0)
    t.true(warnings(stderr) <= 1, stderr)
  }
  t.false(existsSync(join(folder, `server-${first}.json`)))
})

test('jwp server, clock and up give a clear error if the data folder cannot be created', async (t) => {
  const jwp = session(t)
  const [port] = await freePorts(1)
  for (const line of [`server -lp ${port} --data /proc/x`, 'up --servers 1 --data /proc/x']) {
    const ended = await jwp.run(line)
    t.is(ended.exitCode, 1, line)
    t.is(ended.stderr, 'error: cannot use /proc/x: cannot create a directory there\n', line)
  }
  const clock = await jwp.run(`clock -lp ${port} --data /proc/x`)
  t.is(clock.exitCode, 1)
  t.regex(clock.stderr, /^error: cannot store the clock file: .*\/proc\/x/)
})
