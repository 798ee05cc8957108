/** The code that knows old stored formats stays behind one entry point, so that the rest can be read without it. */
import test from 'ava'
import { importsOf, readPackages, resolveRelative } from './support/source-files.js'

const migrations = 'packages/server/src/shell/disk/migrations/'

test('source outside migrations/ imports only its entry point', (t) => {
  const imports = readPackages()
    .flatMap((each) => each.sources)
    .filter(({ path }) => !path.startsWith(migrations))
    .flatMap((file) =>
      importsOf(file)
        .filter((specifier) => specifier.startsWith('.'))
        .map((specifier) => ({ from: file.path, to: resolveRelative(file.path, specifier) })),
    )
    .filter(({ to }) => to.startsWith(migrations))
  t.not(imports.length, 0)
  t.deepEqual(
    imports.filter(({ to }) => to !== `${migrations}index.ts`),
    [],
  )
})
