/** An empty project outside the checkout, and what must work in it once JWP is installed. */
import { execFile } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { ExecutionContext } from 'ava'
import { RealCluster } from './real-cluster.js'
import { registryEnvironment } from './registry.js'

const run = promisify(execFile)

interface Lock {
  readonly packages: Readonly<Record<string, { readonly version?: string; readonly link?: boolean }>>
}

/** Third-party packages are pinned to the versions of our lock file, so their releases cannot fail our tests. */
export function emptyProject(t: ExecutionContext): string {
  const home = mkdtempSync(join(tmpdir(), 'jwp-project-'))
  t.teardown(() => rmSync(home, { recursive: true, force: true }))
  writeFileSync(join(home, 'package.json'), JSON.stringify({ type: 'module', overrides: versionsInUse() }))
  return home
}

export async function checkInstallation(t: ExecutionContext, home: string): Promise<void> {
  const node = async (...argv: string[]): Promise<string> =>
    (await run(process.execPath, argv, { cwd: home })).stdout.trim()
  t.is(await node('-p', "typeof require('@jwp/client').connect"), 'function')
  t.is(await node('-p', "require('./node_modules/@jwp/cli/bin/bundle.js').isBundleNew()"), 'true')

  const cluster = new RealCluster(t)
  const jwp = join(home, 'node_modules/.bin/jwp')
  const env = { ...process.env, JWP_RUNTIME_DIR: join(home, 'runtime') }
  const demo = await run(jwp, ['demo', '--rate', '100', '--json'], { cwd: home, env })
  t.like(JSON.parse(demo.stdout), { ok: true })

  // The certificate library and the deployment files are outside the bundle.
  const contexts = { ...env, JWP_CONTEXTS_FILE: join(home, 'contexts.json') }
  await run(jwp, ['init', 'prod', '--hosts', 'alpha,beta,gamma'], { cwd: home, env: contexts })
  t.true(existsSync(join(home, 'prod/alpha/jwp-etcd.service')))

  // Exercise the parts outside the bundle: the storage, lock, token and metrics libraries, and the browser files.
  const key = join(cluster.folder, 'issuer.pem')
  writeFileSync(key, generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' }))
  const flags = ['--data', join(cluster.folder, 'data'), '--auth-jwt-key', key, '--anonymous', 'allow']
  const { port } = await cluster.startServer('a', undefined, flags, { program: jwp })
  t.is((await cluster.metrics('a'))['jwp_is_root'], 1)
  for (const path of ['/client.js', '/tree', '/play'])
    t.is((await fetch(`http://localhost:${port}${path}`)).status, 200, path)

  const program = `
    import { connect } from '@jwp/client'
    const connection = await connect({ servers: ['localhost:${port}'] })
    await connection.send({ text: 'hello' })
    for await (const { activity } of connection) { console.log(activity.text); break }
    await connection.close()`
  t.is(await node('--input-type=module', '--eval', program), 'hello')

  // Socket.IO is an optional peer: only those who use the adapter install it.
  t.false(existsSync(join(home, 'node_modules/socket.io')))
  const socketIo = `socket.io@${versionsInUse()['socket.io']}`
  const flagsOfNpm = ['--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund', '--save-exact']
  await run('npm', ['install', ...flagsOfNpm, socketIo], { cwd: home, env: registryEnvironment })
  const commonJs = `
    const { createAdapter } = require('@jwp/socket.io-adapter')
    const { Server } = require('socket.io')
    require('@jwp/client').connect({ servers: ['localhost:${port}'] }).then(async (connection) => {
      const [a, b] = [1, 2].map(() => new Server({ adapter: createAdapter(connection) }))
      b.on('ask', (ack) => ack('answer'))
      console.log(...(await a.serverSideEmitWithAck('ask')))
      await connection.close()
    })`
  t.is(await node('--input-type=commonjs', '--eval', commonJs), 'answer')
}

/** The locked version of each package, by name. If there are several, this is the top-level one. */
export function versionsInUse(): Record<string, string> {
  const { packages } = JSON.parse(
    readFileSync(new URL('../../../package-lock.json', import.meta.url), 'utf8'),
  ) as Lock
  return Object.fromEntries(
    Object.entries(packages).flatMap(([path, { version, link }]) => {
      const name = /^node_modules\/((?:@[^/]+\/)?[^/]+)$/.exec(path)?.[1]
      return name === undefined || link === true || version === undefined ? [] : [[name, version]]
    }),
  )
}
