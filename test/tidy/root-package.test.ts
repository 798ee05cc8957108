/** From a git URL npm installs only the root package, so that must declare what all workspace packages need. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import test from 'ava'

const root = new URL('../../../', import.meta.url)
const manifestAt = (path: string) =>
  JSON.parse(readFileSync(new URL(path, root), 'utf8')) as {
    name: string
    dependencies?: Record<string, string>
  }

test('the root package depends on every workspace package and on their dependencies', (t) => {
  const expected = readdirSync(new URL('packages', root))
    .filter((folder) => existsSync(new URL(`packages/${folder}/package.json`, root)))
    .flatMap((folder) => {
      const { name, dependencies = {} } = manifestAt(`packages/${folder}/package.json`)
      const others = Object.entries(dependencies).filter(([other]) => !other.startsWith('@jwp/'))
      return [[name, `file:packages/${folder}`], ...others].map((entry) => entry.join(' '))
    })
  const declared = Object.entries(manifestAt('package.json').dependencies ?? {}).map((entry) =>
    entry.join(' '),
  )
  t.deepEqual(declared.sort(), [...new Set(expected)].sort())
})
