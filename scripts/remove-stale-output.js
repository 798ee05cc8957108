/** Removes compiler output whose source was deleted, which would otherwise still be run and packed. */
import { existsSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('../', import.meta.url))
const projects = [
  ['test', '.'],
  ['bench', '.'],
  ...readdirSync(join(root, 'packages')).flatMap((name) => [
    [`packages/${name}`, 'src'],
    [`packages/${name}/test`, '.'],
  ]),
]

for (const [project, sources] of projects) {
  const output = join(root, project, 'dist')
  if (!existsSync(output)) continue
  for (const file of readdirSync(output, { recursive: true })) {
    // Identify compiler output by its declaration file, which bundles do not have.
    if (!file.endsWith('.d.ts')) continue
    const name = file.slice(0, -'.d.ts'.length)
    if (['.ts', '.tsx'].some((ending) => existsSync(join(root, project, sources, name + ending)))) continue
    for (const ending of ['.js', '.js.map', '.d.ts', '.d.ts.map'])
      rmSync(join(output, name + ending), { force: true })
  }
}
