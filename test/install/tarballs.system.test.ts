/** What a stranger gets who installs the packages: from tarballs, in an empty folder. */
import { execFile } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import test from 'ava'
import { RealNetwork } from '../support/real-network.js'

const run = promisify(execFile)
const root = fileURLToPath(new URL('../../../', import.meta.url))

interface Lock {
  readonly packages: Readonly<Record<string, { readonly version?: string; readonly link?: boolean }>>
}

test('the packages install from tarballs, run, and have their types', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'jwp-install-'))
  t.teardown(() => rmSync(folder, { recursive: true, force: true }))
  const sources = readdirSync(join(root, 'packages'), { withFileTypes: true }).filter((each) =>
    each.isDirectory(),
  )
  const tarballs = join(folder, 'tarballs')
  mkdirSync(tarballs)
  await run(
    'npm',
    [
      ...['pack', '--ignore-scripts', '--pack-destination', tarballs],
      ...sources.map(({ name }) => `./packages/${name}`),
    ],
    { cwd: root },
  )
  const names = readdirSync(tarballs)
  t.is(names.length, sources.length)
  for (const name of names) {
    const { stdout } = await run('tar', ['tzf', join(tarballs, name)])
    for (const file of ['README.md', 'LICENSE', 'package.json'])
      t.true(stdout.split('\n').includes(`package/${file}`), `${name} has no ${file}`)
    t.notRegex(stdout, /tsbuildinfo|\/test\//)
  }

  const home = join(folder, 'home')
  mkdirSync(home)
  // The versions that we test with: a release of somebody else must not fail our tests.
  writeFileSync(join(home, 'package.json'), JSON.stringify({ type: 'module', overrides: versionsInUse() }))
  await run(
    'npm',
    [
      ...['install', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'],
      // As with --global, in the image and on machines: no package finds what only another one depends on.
      '--install-strategy=shallow',
      ...names.map((name) => join(tarballs, name)),
    ],
    { cwd: home },
  )

  const cli = join(home, 'node_modules/@jwp/cli')
  const { man } = JSON.parse(readFileSync(join(cli, 'package.json'), 'utf8')) as { man: string[] }
  t.true(Array.isArray(man), 'from a tarball npm installs manual pages only if they are a list')
  t.regex(readFileSync(join(cli, man[0]!), 'utf8'), /^\.TH /m)

  const program =
    "import { connect, type Connection } from '@jwp/client'\nexport const open = (): Promise<Connection> => connect({ servers: ['localhost:1'] })\n"
  writeFileSync(join(home, 'program.ts'), program)
  const tsc = join(root, 'node_modules/typescript/bin/tsc')
  const types = ['--types', 'node', '--typeRoots', join(root, 'node_modules/@types')]
  for (const [module, resolution] of [
    ['node16', 'node16'],
    ['esnext', 'bundler'],
  ] as const) {
    const how = [
      '--noEmit',
      '--strict',
      '--target',
      'es2022',
      '--module',
      module,
      '--moduleResolution',
      resolution,
    ]
    await t.notThrowsAsync(
      run(process.execPath, [tsc, ...how, ...types, 'program.ts'], { cwd: home }),
      resolution,
    )
  }
  const asCommonJs = await run(process.execPath, ['-p', "typeof require('@jwp/client').connect"], {
    cwd: home,
  })
  t.is(asCommonJs.stdout.trim(), 'function')

  const environment = { ...process.env, JWP_RUNTIME_DIR: join(folder, 'runtime') }
  const jwp = join(home, 'node_modules/.bin/jwp')
  const demo = await run(jwp, ['demo', '--rate', '100', '--json'], { cwd: home, env: environment })
  t.like(JSON.parse(demo.stdout), { ok: true })

  // What is not in the bundle: the libraries for the disk, its lock, tokens and metrics.
  const network = new RealNetwork(t)
  const key = join(network.folder, 'issuer.pem')
  writeFileSync(key, generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' }))
  const flags = ['--data', join(network.folder, 'data'), '--auth-jwt-key', key]
  await network.startServer('a', undefined, flags, { program: jwp })
  t.is((await network.metrics('a'))['jwp_is_root'], 1)
})

/** By name; of several versions the one that our packages get. */
function versionsInUse(): Record<string, string> {
  const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')) as Lock
  return Object.fromEntries(
    Object.entries(packages).flatMap(([path, { version, link }]) => {
      const name = /^node_modules\/((?:@[^/]+\/)?[^/]+)$/.exec(path)?.[1]
      return name === undefined || link === true || version === undefined ? [] : [[name, version]]
    }),
  )
}
