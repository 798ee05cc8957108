/** Imports have no cycles, so each file can be read, tested and moved with only its dependencies. */
import test from 'ava'
import { cyclesIn, folderCyclesIn } from './support/import-cycles.js'
import { readPackages } from './support/source-files.js'

for (const { folder, sources } of readPackages()) {
  test(`packages/${folder} has no import cycles`, (t) => {
    t.deepEqual(cyclesIn(sources), [])
  })
}

const sources = readPackages().flatMap((each) => each.sources)
for (const root of [
  'client/src/core',
  ...['cli/src', 'cli/src/actions', 'cli/src/actions/chaos', 'cli/src/shared'],
  ...['server/src/shell', 'server/src/shell/disk'],
])
  test(`the folders of packages/${root} have no import cycles`, (t) => {
    t.true(sources.some(({ path }) => path.startsWith(`packages/${root}/`)))
    t.deepEqual(folderCyclesIn(sources, `packages/${root}/`), [])
  })

const file = (name: string, text: string): { path: string; text: string } => ({
  path: `packages/a/src/${name}`,
  text,
})

test('direct, type-only and indirect import cycles are detected', (t) => {
  const found = cyclesIn([
    file('a.ts', `import type { B } from './b.js'`),
    file('b.ts', `export { a } from './a.js'`),
    file('c.ts', `const d = () => import('./inner/d.js')`),
    file('inner/d.ts', `import { e } from './e.js'`),
    file('inner/e.ts', `import '../c.js'`),
    file('self.ts', `import './self.js'`),
    file('f.ts', `import { a } from './a.js'; import { c } from './c.js'`),
  ])
  t.deepEqual(found, [
    ['packages/a/src/a.ts', 'packages/a/src/b.ts'],
    ['packages/a/src/c.ts', 'packages/a/src/inner/d.ts', 'packages/a/src/inner/e.ts'],
    ['packages/a/src/self.ts'],
  ])
})

test('a shared dependency is not an import cycle', (t) => {
  const found = cyclesIn([
    file('a.ts', `import './c.js'; import './b.js'`),
    file('b.ts', `import './c.js'`),
    file('c.ts', `import '@jwp/protocol'`),
  ])
  t.deepEqual(found, [])
})

test('a cycle between folders is detected although no file is in one', (t) => {
  const files = [
    file('one/a.ts', `import '../two/b.js'`),
    file('two/b.ts', `import './c.js'`),
    file('two/c.ts', `import type { D } from '../one/d.js'`),
    file('one/d.ts', ''),
    file('main.ts', `import './one/a.js'`),
  ]
  t.deepEqual(cyclesIn(files), [])
  t.deepEqual(folderCyclesIn(files, 'packages/a/src/'), [['one', 'two']])
})
