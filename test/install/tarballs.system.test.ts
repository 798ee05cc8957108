/** Installs the packages from tarballs, in an empty folder. */
import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import test from 'ava'
import { checkInstallation, emptyProject } from '../support/installation.js'
import { registryEnvironment } from '../support/registry.js'

const run = promisify(execFile)
const root = fileURLToPath(new URL('../../../', import.meta.url))

test('the packages install from tarballs, run, and have their types', async (t) => {
  t.timeout(900_000)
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

  const home = emptyProject(t)
  await run(
    'npm',
    [
      ...['install', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'],
      // Like a global installation, this stops a package from finding dependencies that it does not declare.
      '--install-strategy=shallow',
      ...names.map((name) => join(tarballs, name)),
    ],
    { cwd: home, env: registryEnvironment },
  )

  const cli = join(home, 'node_modules/@jwp/cli')
  const { man } = JSON.parse(readFileSync(join(cli, 'package.json'), 'utf8')) as { man: string[] }
  t.true(Array.isArray(man), 'from a tarball npm installs manual pages only if they are a list')
  t.regex(readFileSync(join(cli, man[0]!), 'utf8'), /^\.TH /m)

  const program =
    "import { connect, type Connection } from '@jwp/client'\nexport const open = (): Promise<Connection> => connect({ servers: ['localhost:1'] })\n"
  writeFileSync(join(home, 'program.ts'), program)
  const tsc = join(root, 'node_modules/@typescript/native/bin/tsc')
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
  await checkInstallation(t, home)
})
