/** Earlier versions of JWP, built from their commits. The first use needs the git history and npm's registry. */
import { execFile, execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { registryEnvironment } from './registry.js'
import { waitForLock } from './wait-for-lock.js'

const root = fileURLToPath(new URL('../../../', import.meta.url))
const cache = join(root, 'node_modules/.cache/jwp-releases')

/** The release from which a cluster can be upgraded without a stop. */
export const lastRelease = '1e06946f'

export interface Build {
  /** The path of the release's `jwp` script. */
  readonly jwp: string
  /** The import URL of the release's client library. */
  readonly client: string
}

export const releasedFile = (commit: string, path: string): string =>
  execFileSync('git', ['show', `${commit}:${path}`], { cwd: root, encoding: 'utf8' })

/** Builds the commit unless it is cached. Several processes may ask at once: one builds, the others wait. */
export async function buildOf(commit: string): Promise<Build> {
  const folder = join(cache, commit)
  const complete = `${folder}.complete`
  mkdirSync(cache, { recursive: true })
  const unlock = await waitForLock(folder)
  try {
    if (!existsSync(complete)) {
      await build(commit, folder)
      writeFileSync(complete, '')
    }
  } finally {
    unlock()
  }
  return {
    jwp: join(folder, 'packages/cli/bin/jwp.js'),
    client: pathToFileURL(join(folder, 'packages/client/dist/shell/index.js')).href,
  }
}

async function build(commit: string, folder: string): Promise<void> {
  const run = (cwd: string, program: string, ...argv: string[]): Promise<unknown> =>
    promisify(execFile)(program, argv, { cwd, env: registryEnvironment, maxBuffer: Infinity })
  await run(root, 'git', 'cat-file', '-e', `${commit}^{commit}`).catch((cause: unknown) => {
    throw new Error(`commit ${commit} is not in this clone: run "git fetch --unshallow"`, { cause })
  })
  // The compiler treats sources below a node_modules folder as a library's, so the build happens elsewhere.
  const scratch = mkdtempSync(join(tmpdir(), 'jwp-release-'))
  const source = join(scratch, commit)
  try {
    await run(root, 'git', 'archive', `--prefix=${commit}/`, '--output', `${source}.tar`, commit)
    await run(scratch, 'tar', '-xf', `${source}.tar`)
    // The release uses its own dependencies but this checkout's build tools. Type checks, tests and pages are skipped.
    await run(source, 'npm', 'ci', '--omit=dev', '--ignore-scripts', '--no-audit', '--no-fund')
    symlinkSync(join(root, 'node_modules'), join(scratch, 'node_modules'))
    await run(source, '../node_modules/.bin/tsc', '--build', '--noCheck', 'packages/cli')
    for (const step of ['packages/cli/copy-deploy.js', 'packages/cli/make-bundle.js'])
      if (existsSync(join(source, step))) await run(source, process.execPath, step)
    rmSync(folder, { recursive: true, force: true })
    // Unlike `rename`, this works across file systems.
    await run(scratch, 'mv', source, folder)
  } finally {
    rmSync(scratch, { recursive: true, force: true })
  }
}
