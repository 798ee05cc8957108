import path from 'node:path'
import { importsOf, neighboursOf, resolveRelative, type Package, type SourceFile } from './source-files.js'

/**
 * Source files that are unreachable from a package's entry points: the files in its package.json (exports, and folders
 * such as oclif's commands) and the imports of its bin scripts. A file that only tests import counts as unused.
 */
export function unusedFiles(pkg: Package): string[] {
  const sources = new Map(pkg.sources.map((file) => [file.path, file]))
  const reached = new Set<string>()
  const waiting = entryPoints(pkg)
  for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
    const file = sources.get(next)
    if (file === undefined || reached.has(next)) continue
    reached.add(next)
    waiting.push(...targetsOf(file))
  }
  return [...sources.keys()].filter((file) => !reached.has(file))
}

function entryPoints(pkg: Package): string[] {
  const home = `packages/${pkg.folder}`
  const named = stringsIn(pkg.manifest)
    .filter((value) => value.startsWith('./dist/') && !value.includes('*'))
    .map((value) => sourceOf(path.posix.join(home, value)))
  return pkg.sources
    .map((file) => file.path)
    .filter((file) =>
      named.some((name) => file === name || file === `${name}.ts` || file.startsWith(`${name}/`)),
    )
    .concat(pkg.bins.flatMap((file) => targetsOf(file).map(sourceOf)))
}

function targetsOf(file: SourceFile): string[] {
  return [...importsOf(file), ...neighboursOf(file)]
    .filter((specifier) => specifier.startsWith('.'))
    .map((specifier) => resolveRelative(file.path, specifier))
}

/** Maps packages/x/dist/a.js or a.d.ts to packages/x/src/a.ts. */
function sourceOf(built: string): string {
  return built.replace(/^(packages\/[^/]+)\/dist\//, '$1/src/').replace(/(\.d\.ts|\.js)$/, '.ts')
}

function stringsIn(value: unknown): string[] {
  if (typeof value === 'string') return [value]
  if (typeof value !== 'object' || value === null) return []
  return Object.values(value).flatMap(stringsIn)
}
