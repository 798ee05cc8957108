/** What `jwp server` loads before it listens: nothing that another command needs, or that is needed later. */
import test, { type ExecutionContext } from 'ava'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { freePort } from '@jwp/transport'
import { JwpSession } from './support/jwp-session.js'

const beside = (path: string): string => fileURLToPath(new URL(path, import.meta.url))
const script = beside('../../bin/jwp.js')
const { isBundleNew } = createRequire(import.meta.url)('../../bin/bundle.js') as {
  isBundleNew: () => boolean
}

/** Returns the URLs of the files loaded before the server listened, in load order. */
async function loadedBy(t: ExecutionContext, program: readonly string[]): Promise<string[]> {
  const jwp = new JwpSession()
  t.teardown(() => jwp.close())
  const list = join(jwp.folder, 'loaded')
  const argv = ['--import', beside('./support/note-loaded.js'), ...program]
  const child = spawn(process.execPath, [...argv, 'server', '-lp', `${await freePort()}`, '-ms', 'aaa'], {
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    env: { ...process.env, ...jwp.environment, LOADED_FILES: list },
  })
  const [message] = (await once(child, 'message')) as [unknown]
  t.like(message, { type: 'listening' })
  const ended = once(child, 'exit')
  child.kill('SIGTERM')
  await ended
  const lines = readFileSync(list, 'utf8').split('\n')
  return lines.slice(0, lines.indexOf('listening'))
}

const needless =
  /\/(packages\/(simulator|client)|cli\/dist\/actions\/(chaos|demo|sim|tree|up|client)|etcd|node_modules\/(lmdb|prom-client|fs-native-extensions|typescript|log-update))\//

test('run from dist, jwp server loads no other command, LMDB or metrics library before it listens', async (t) => {
  const start = `import(${JSON.stringify(new URL('../../dist/start.js', import.meta.url).href)})`
  const files = await loadedBy(t, ['-e', `${start}.then(({ start }) => start(process.argv.slice(1)))`, '--'])
  t.true(files.some((file) => file.includes('/packages/server/dist/shell/')))
  t.deepEqual(
    files.filter((file) => needless.test(file)),
    [],
  )
})

// The bundle is out of date when only the compiler has run; `npm run build` makes it.
const withBundle = isBundleNew() ? test : test.skip

withBundle('run from the bundle, jwp server loads nothing from dist and no bundled dependency', async (t) => {
  const files = await loadedBy(t, [script])
  t.true(files.some((file) => file.endsWith('/packages/cli/bundle/service-table.cjs')))
  t.deepEqual(
    files.filter((file) => needless.test(file) || (file.includes('/dist/') && file.includes('/packages/'))),
    [],
  )
  t.deepEqual(
    files.filter((file) =>
      /node_modules\/(@oclif|winston|net-ipc|msgpackr|msgpackr-extract|p-queue)\//.test(file),
    ),
    [],
  )
})

for (const command of ['server', '--help'])
  withBundle(`V8 accepts the code cache built for jwp ${command}`, (t) => {
    const asked = `require(process.argv[1]).loadBundle('${command}').script.cachedDataRejected`
    t.is(
      execFileSync(process.execPath, ['-p', `String(${asked})`, beside('../../bin/bundle.js')], {
        encoding: 'utf8',
      }),
      'false\n',
    )
  })
