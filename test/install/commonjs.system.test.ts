/** CommonJS projects use the installed client and Socket.IO adapter with TypeScript, Jest, Node and a bundler. */
import { execFile } from 'node:child_process'
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import { build } from 'esbuild'
import { emptyProject, versionsInUse } from '../support/installation.js'
import { RealCluster } from '../support/real-cluster.js'
import { registryEnvironment } from '../support/registry.js'

const root = fileURLToPath(new URL('../../../', import.meta.url))

const application = `
import { BadOption, connect, payloadOf, type Connection } from '@jwp/client'
import { defaultClientLimits } from '@jwp/client/core'
import { createAdapter } from '@jwp/socket.io-adapter'
import { Server } from 'socket.io'

export async function main(server: string): Promise<string> {
  const connection: Connection = await connect({ servers: [server], limits: defaultClientLimits })
  // @ts-expect-error: this fails to compile only if the types of the dependencies are found too.
  const error = await connect({ servers: [server], ackLevel: 'none' }).catch((error) => error)
  const [a, b] = [1, 2].map(() => new Server(require('node:http').createServer(), { adapter: createAdapter(connection) }))
  b.on('ask', (bytes, ack) => ack(String(bytes)))
  const [answer] = await a.serverSideEmitWithAck('ask', Buffer.from('answer'))
  await connection.sendRaw('raw', 'text')
  await connection.sendRaw('raw', Buffer.from('bytes'))
  const { messages } = await connection.history('raw', { limit: 2 })
  await Promise.all([a.close(), b.close()])
  await connection.close()
  return [answer, error instanceof BadOption, ...messages.map((each) => Buffer.from(payloadOf(each)))].join(' ')
}`
const expected = 'answer true text bytes'

/** Resolves with both output streams, which a failure includes too. */
const run = (cwd: string, program: string, ...argv: string[]): Promise<string> =>
  new Promise((resolve, reject) => {
    execFile(program, argv, { cwd, env: registryEnvironment }, (error, stdout, stderr) =>
      error === null ? resolve(stdout + stderr) : reject(new Error(`${error.message}\n${stdout}`)),
    )
  })

async function projectWith(t: ExecutionContext, ...tools: string[]): Promise<string> {
  const home = emptyProject(t)
  // The overrides of our lock file would break the dependencies of Jest.
  writeFileSync(join(home, 'package.json'), '{}')
  const sources = ['protocol', 'lines', 'client', 'socket.io-adapter'].map((name) => `./packages/${name}`)
  await run(root, 'npm', 'pack', '--ignore-scripts', '--pack-destination', home, ...sources)
  const tarballs = readdirSync(home).filter((name) => name.endsWith('.tgz'))
  const pinned = ['socket.io', '@types/node'].map((name) => `${name}@${versionsInUse()[name]}`)
  const flags = ['--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund']
  await run(home, 'npm', 'install', ...flags, ...tarballs, ...pinned, ...tools)
  writeFileSync(join(home, 'main.ts'), application)
  return home
}

const compile = (home: string, module: string, ...files: string[]): Promise<string> =>
  run(
    home,
    'node_modules/.bin/tsc',
    ...['--strict', '--skipDefaultLibCheck', '--target', 'es2021', '--types', 'node', '--module', module],
    ...files,
  )

for (const tools of [
  ['typescript@5.9.3', 'jest@29.7.0'],
  [`typescript@${versionsInUse()['typescript']}`, 'jest@30.5.2'],
])
  test.serial(`a CommonJS project compiles, runs and is tested with ${tools.join(' and ')}`, async (t) => {
    const home = await projectWith(t, ...tools)
    const { port } = await new RealCluster(t).startServer('a')
    for (const module of ['node16', 'nodenext', 'commonjs']) {
      await compile(home, module, 'main.ts')
      const program = `require('./main').main('localhost:${port}').then(console.log)`
      t.is(await run(home, process.execPath, '--eval', program), `${expected}\n`, module)
    }
    writeFileSync(
      join(home, 'main.test.js'),
      `test.each(['localhost:${port}', 'ws://localhost:${port}'])('%s', async (server) => {
        expect(await require('./main').main(server)).toBe('${expected}')
      }, 120_000)`,
    )
    t.regex(await run(home, 'node_modules/.bin/jest', '--cacheDirectory', join(home, 'cache')), /2 passed/)
  })

test.serial('require and import give the same types and classes, also in a bundle', async (t) => {
  const home = await projectWith(t, 'typescript@5.9.3')
  writeFileSync(join(home, 'required.cts'), `export { Connection, NotPublished } from '@jwp/client'`)
  writeFileSync(
    join(home, 'both.mts'),
    `import { Connection, NotPublished } from '@jwp/client'
    import required from './required.cjs'
    const same: typeof Connection = required.Connection
    console.log([same === Connection, new required.NotPublished() instanceof NotPublished].join())`,
  )
  await compile(home, 'node16', 'both.mts')
  t.is(await run(home, process.execPath, 'both.mjs'), 'true,true\n')
  for (const platform of ['node', 'browser'] as const) {
    const outfile = join(home, `${platform}.mjs`)
    await build({ entryPoints: [join(home, 'both.mjs')], outfile, platform, bundle: true, format: 'esm' })
    t.is(await run(home, process.execPath, outfile), 'true,true\n', platform)
  }
})
