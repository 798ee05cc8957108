/**
 * The release steps that lerna lacks, run as the workspace's `preversion` and `version` scripts (see "Releasing" in
 * CONTRIBUTING.md). With the argument `notes`, it prints the newest version's changelog.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'

const root = new URL('../', import.meta.url)
const read = (file) => readFileSync(new URL(file, root), 'utf8')
const write = (file, text) => writeFileSync(new URL(file, root), text)

const unreleased = '## Unreleased\n'

/** The changelog section under this heading. */
function notesOf(heading) {
  const [, below = ''] = read('CHANGELOG.md').split(heading)
  return below.split(/^## /m)[0].trim()
}

/** Checks the preconditions of a release, and returns an error message if one fails. */
function check() {
  if (notesOf(unreleased) === '')
    return 'CHANGELOG.md has nothing below "Unreleased": say what users will notice'
  const packages = readdirSync(new URL('packages/', root), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => JSON.parse(read(`packages/${name}/package.json`)))
  if (packages.some(({ repository }) => repository === undefined))
    return 'packages name no repository, and npm compares it with where they were built: npm pkg set --workspaces repository.type=git repository.url=git+https://…'
}

function prepare() {
  const { version } = JSON.parse(read('lerna.json'))
  const versions = 'packages/protocol/src/versions.ts'
  write(versions, read(versions).replace(/(?<=softwareVersion = ')[^']+/, version))
  write('package.json', read('package.json').replace(/(?<="version": ")[^"]+/, version))
  const today = new Date().toISOString().slice(0, 10)
  write('CHANGELOG.md', read('CHANGELOG.md').replace(unreleased, `${unreleased}\n## ${version}, ${today}\n`))
}

const steps = {
  preversion: check,
  version: prepare,
  notes: () => process.stdout.write(`${notesOf(/^## \d.*\n/m)}\n`),
}
const wrong = steps[process.argv[2]]()
if (typeof wrong === 'string') {
  process.stderr.write(`error: ${wrong}\n`)
  process.exitCode = 1
}
