/** An install compiles only the product, so these tests make sure that `npm run build:all` leaves nothing unchecked. */
import { readdirSync, readFileSync, realpathSync } from 'node:fs'
import { dirname, join } from 'node:path'
import test from 'ava'
import { root } from './support/source-files.js'

/** The configuration file and all that it references, directly or not, relative to the checkout. */
function projectsOf(file: string, found = new Set<string>()): Set<string> {
  if (found.has(file)) return found
  found.add(file)
  const { references = [] } = JSON.parse(readFileSync(join(root, file), 'utf8')) as {
    references?: { path: string }[]
  }
  for (const { path } of references)
    projectsOf(join(dirname(file), path, path.endsWith('.json') ? '' : 'tsconfig.json'), found)
  return found
}

function projectsIn(folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name)
    if (entry.isDirectory()) return /^(\.|node_modules$|dist$)/.test(entry.name) ? [] : projectsIn(path)
    return entry.name === 'tsconfig.json' ? [path] : []
  })
}

const allProjects = projectsIn('.')
const compiledBy = (file: string): string[] => allProjects.filter((each) => projectsOf(file).has(each))

test('the full build compiles every TypeScript project', (t) => {
  t.deepEqual(compiledBy('tsconfig.json'), allProjects)
})

test('an install compiles every package, and no test, benchmark or site', (t) => {
  t.deepEqual(
    compiledBy('tsconfig.product.json'),
    allProjects.filter((file) => /^packages\/[^/]+\/(?!test\/)/.test(file)),
  )
})

// Both versions of TypeScript have a `tsc`. npm links the one whose package name sorts first.
test('tsc is the native compiler', (t) => {
  t.is(
    realpathSync(join(root, 'node_modules/.bin/tsc')),
    realpathSync(join(root, 'node_modules/@typescript/native/bin/tsc')),
  )
})
