/** Runs the release steps from CONTRIBUTING, short of publishing, in a copy of the files that a release changes. */
import { execFile } from 'node:child_process'
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import { registryEnvironment } from '../support/registry.js'

const root = fileURLToPath(new URL('../../../', import.meta.url))
const lerna = join(root, 'scripts/release/node_modules/lerna/dist/cli.js')
const packages = readdirSync(join(root, 'packages'), { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => name)
const touched = [
  ...['package.json', 'package-lock.json', 'lerna.json', 'CHANGELOG.md', '.gitignore'],
  ...['scripts/prepare-release.js', 'packages/protocol/src/versions.ts'],
  ...packages.flatMap((name) =>
    ['package.json', 'README.md', 'LICENSE'].map((file) => `packages/${name}/${file}`),
  ),
]

interface Manifest {
  readonly version: string
  readonly dependencies?: Readonly<Record<string, string>>
}

class Repository {
  readonly folder = mkdtempSync(join(tmpdir(), 'jwp-release-'))
  readonly #environment = {
    ...process.env,
    // Never contact or publish to a registry.
    npm_config_offline: 'true',
    npm_config_dry_run: 'true',
    NX_DAEMON: 'false',
    ...Object.fromEntries(
      ['AUTHOR', 'COMMITTER'].flatMap((who) => [
        [`GIT_${who}_NAME`, 'A test'],
        [`GIT_${who}_EMAIL`, 'test@localhost'],
      ]),
    ),
  }

  constructor(t: ExecutionContext) {
    t.teardown(() => {
      rmSync(this.folder, { recursive: true, force: true })
    })
    for (const file of touched) cpSync(join(root, file), join(this.folder, file))
  }

  async run(file: string, ...argv: string[]): Promise<string> {
    const options = { cwd: this.folder, env: this.#environment }
    const { stdout, stderr } = await promisify(execFile)(file, argv, options)
    return stdout + stderr
  }

  lerna(...argv: string[]): Promise<string> {
    return this.run(process.execPath, lerna, ...argv, '--yes')
  }

  async commit(message: string): Promise<void> {
    await this.run('git', 'add', '.')
    await this.run('git', 'commit', '--quiet', '-m', message)
  }

  read(file: string): string {
    return readFileSync(join(this.folder, file), 'utf8')
  }
}

test.before('npm run lerna installs lerna and starts it', async (t) => {
  t.timeout(900_000)
  const { stdout } = await promisify(execFile)('npm', ['run', 'lerna', '--', '--version'], {
    cwd: root,
    env: { ...registryEnvironment, npm_config_prefer_offline: 'true' },
  })
  t.regex(stdout, /^\d+\.\d+\.\d+$/m)
})

test('lerna versions all packages, updates the related files, and passes a dry-run publish', async (t) => {
  const repository = new Repository(t)
  await repository.run('git', 'init', '--quiet', '--initial-branch', 'main')
  await repository.commit('As it is')
  // The check that lerna runs before it changes anything.
  const check = (): Promise<string> =>
    repository.run(process.execPath, 'scripts/prepare-release.js', 'preversion')

  const { repository: address } = JSON.parse(repository.read('packages/client/package.json')) as {
    repository?: unknown
  }
  if (address === undefined) {
    await t.throwsAsync(check(), { message: /packages name no repository.*npm pkg set --workspaces/ })
    const url = 'repository.url=git+https://example.org/jwp.git'
    await repository.run('npm', 'pkg', 'set', '--workspaces', 'repository.type=git', url)
    await repository.commit('Where it is')
  }

  await repository.lerna('version', '7.8.9', '--no-push')
  for (const name of packages) {
    const manifest = JSON.parse(repository.read(`packages/${name}/package.json`)) as Manifest
    const ours = Object.entries(manifest.dependencies ?? {}).filter(([other]) => other.startsWith('@jwp/'))
    t.deepEqual([...new Set([manifest.version, ...ours.map(([, range]) => range)])], ['7.8.9'], name)
  }
  t.like(JSON.parse(repository.read('package.json')), { version: '7.8.9' })
  t.true(repository.read('packages/protocol/src/versions.ts').includes("softwareVersion = '7.8.9'"))
  t.regex(repository.read('CHANGELOG.md'), /^## Unreleased\n\n## 7\.8\.9, \d{4}-\d\d-\d\d\n\n./m)
  t.is(await repository.run('git', 'status', '--porcelain'), '')
  t.is(
    await repository.run('git', 'log', '-1', '--format=%s %D'),
    'Release 7.8.9 HEAD -> main, tag: v7.8.9\n',
  )
  await t.throwsAsync(check(), { message: /nothing below "Unreleased"/ })

  const published = await repository.lerna('publish', 'from-git', '--ignore-scripts')
  for (const name of packages) t.true(published.includes(` - @jwp/${name}@7.8.9`), published)
  const notes = await repository.run(process.execPath, 'scripts/prepare-release.js', 'notes')
  t.true(notes.length > 100 && !/^## /m.test(notes))
})

test('lerna releases a version that the packages already have', async (t) => {
  const repository = new Repository(t)
  await repository.run('git', 'init', '--quiet', '--initial-branch', 'main')
  await repository.run('npm', 'pkg', 'set', '--workspaces', 'repository.url=git+https://example.org/jwp.git')
  await repository.commit('Number the release')
  const { version } = JSON.parse(repository.read('lerna.json')) as Manifest
  await repository.lerna('version', version, '--no-push')
  t.true(repository.read('CHANGELOG.md').includes(`## Unreleased\n\n## ${version}, `))
  t.is(await repository.run('git', 'tag'), `v${version}\n`)
})
