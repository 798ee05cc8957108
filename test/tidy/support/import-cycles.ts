import { importsOf, resolveRelative, type SourceFile } from './source-files.js'

/**
 * Finds direct and indirect import cycles, each as a sorted list of files. Type-only imports count too, because a
 * reader of one file still has to read all the others.
 */
export function cyclesIn(files: readonly SourceFile[]): string[][] {
  const known = new Set(files.map(({ path }) => path))
  const importsByPath = new Map(
    files.map((file) => [
      file.path,
      importsOf(file)
        .filter((specifier) => specifier.startsWith('.'))
        .map((specifier) => resolveRelative(file.path, specifier))
        .filter((path) => known.has(path)),
    ]),
  )
  return stronglyConnected(importsByPath).filter(
    (cycle) => cycle.length > 1 || importsByPath.get(cycle[0]!)!.includes(cycle[0]!),
  )
}

/** Finds cycles between the entries of one folder, each as a sorted list of names. A subfolder counts as one entry. */
export function folderCyclesIn(files: readonly SourceFile[], root: string): string[][] {
  const entryOf = (path: string): string => path.slice(root.length).split('/')[0]!
  const edges = new Map<string, string[]>()
  for (const file of files.filter(({ path }) => path.startsWith(root))) {
    const imported = importsOf(file)
      .filter((specifier) => specifier.startsWith('.'))
      .map((specifier) => resolveRelative(file.path, specifier))
      .filter((path) => path.startsWith(root))
    edges.set(entryOf(file.path), [...(edges.get(entryOf(file.path)) ?? []), ...imported.map(entryOf)])
  }
  return stronglyConnected(edges).filter((cycle) => cycle.length > 1)
}

/** Tarjan's algorithm. */
function stronglyConnected(edges: ReadonlyMap<string, readonly string[]>): string[][] {
  const order = new Map<string, number>()
  const low = new Map<string, number>()
  const stack: string[] = []
  const components: string[][] = []
  const visit = (node: string): void => {
    order.set(node, order.size)
    low.set(node, order.get(node)!)
    stack.push(node)
    for (const next of edges.get(node) ?? []) {
      if (!order.has(next)) visit(next)
      if (stack.includes(next)) low.set(node, Math.min(low.get(node)!, low.get(next)!))
    }
    if (low.get(node) !== order.get(node)) return
    components.push(stack.splice(stack.indexOf(node)).sort())
  }
  for (const node of edges.keys()) if (!order.has(node)) visit(node)
  return components
}
