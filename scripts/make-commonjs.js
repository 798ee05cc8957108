/**
 * Writes the files that the `require` conditions of the packages name. Part of `npm run build`.
 *
 * Node and bundlers load the ES modules for `require` too, through the conditions `module-sync` and `module`, so a
 * program has one copy of each class. `dist/cjs` is only for loaders that cannot do that, such as Jest's.
 */
import { build } from 'esbuild'
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { fileURLToPath } from 'node:url'

/** The packages that applications import, and their dependencies. */
const packages = ['protocol', 'lines', 'client', 'socket.io-adapter']

/** Converts file by file, so that the entry points of a package share their modules. */
async function writeModules(folder) {
  const outdir = join(folder, 'dist/cjs')
  const sources = readdirSync(join(folder, 'src'), { recursive: true }).filter(
    (file) => /(?<!\.d)\.ts$/.test(file) && !/^browser[/\\]/.test(file),
  )
  rmSync(outdir, { recursive: true, force: true })
  await build({
    entryPoints: sources.map((file) => join(folder, 'dist', file.replace(/ts$/, 'js'))),
    outbase: join(folder, 'dist'),
    outdir,
    format: 'cjs',
    platform: 'node',
    target: 'node26',
    banner: { js: '"use strict";' },
    // Jest supports `import()` only with an experimental flag.
    supported: { 'dynamic-import': false },
    logLevel: 'warning',
    logOverride: { 'empty-import-meta': 'error' },
  })
  writeFileSync(join(outdir, 'package.json'), '{ "type": "commonjs" }\n')
}

/**
 * Re-exports the ES declarations. A copy would make the two `Connection` types incompatible, because the class has
 * private fields.
 */
function writeDeclarations(folder) {
  const { exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
  for (const { types } of Object.values(exports))
    if (types !== undefined)
      writeFileSync(
        join(folder, types.require),
        '// @ts-ignore: with `module: node16`, TypeScript does not know that Node can require an ES module.\n' +
          `export * from './${basename(types.default, '.d.ts')}.js'\n`,
      )
}

for (const name of packages) {
  const folder = fileURLToPath(new URL(`../packages/${name}`, import.meta.url))
  await writeModules(folder)
  writeDeclarations(folder)
}
