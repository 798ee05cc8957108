/** Lays out the playground's diagram: the trees with their clients, and a row of dead servers below. */
import type { Picture } from '@jwp/simulator/play'
import { placeTree, type Spot, type TreeNode } from '../../tree/place-tree.js'

export const clockId = 'clock'

export interface DrawnLine {
  readonly from: string
  readonly to: string
  readonly kind: 'tree' | 'person' | 'clock'
  /** The link's state. `lost` means that the child or client is dead or looking for another server. */
  readonly is: 'open' | 'cut' | 'mute' | 'slow' | 'lost'
}

export interface Arrangement {
  readonly spots: ReadonlyMap<string, Spot>
  readonly lines: readonly DrawnLine[]
  /** Scale factor, which shrinks a crowded diagram. */
  readonly scale: number
}

/** Horizontal space for one server or client at full scale, in pixels. */
const comfortableWidth = 84
const deadRow = 40

export function arrange(picture: Picture, width: number, height: number): Arrangement {
  const nodes = nodesOf(picture)
  const standing = new Set(nodes.map(({ id }) => id))
  const fallen = picture.servers.filter(({ name }) => !standing.has(name))
  const scale = Math.max(0.5, Math.min(1, width / (comfortableWidth * widestRow(nodes))))
  const margin = { top: 122, side: 30 * scale, bottom: 44 + (fallen.length > 0 ? deadRow : 0) }
  const spots = placeTree(nodes, { width, height, margin })
  fallen.forEach(({ name }, k) =>
    spots.set(name, { x: width / 2 + (k - (fallen.length - 1) / 2) * 52 * scale, y: height - deadRow }),
  )
  const root = picture.servers.find(({ state }) => state === 'root')
  spots.set(clockId, { x: (root && spots.get(root.name)?.x) ?? width / 2, y: 26 })
  return { spots, lines: linesOf(picture, standing, root?.name), scale }
}

/** A dead server stays in the tree while a child or client is still attached to it. */
function nodesOf({ servers, clients }: Picture): TreeNode[] {
  const dead = new Set(servers.filter(({ state }) => state === 'dead').map(({ name }) => name))
  const withDependants = new Set([
    ...servers.filter(({ state }) => state !== 'dead').map(({ parent }) => parent),
    ...clients.map(({ server }) => server),
  ])
  const standing = servers.filter(({ name }) => !dead.has(name) || withDependants.has(name))
  return [
    ...standing.map(({ name, parent }): TreeNode => ({ id: name, parent })),
    ...clients.map(({ name, server }): TreeNode => ({ id: name, parent: server, isSmall: true })),
  ]
}

/** Counts the leaves, each of which needs its own column. */
function widestRow(nodes: readonly TreeNode[]): number {
  const above = new Set(nodes.map(({ parent }) => parent))
  return Math.max(1, nodes.filter(({ id }) => !above.has(id)).length)
}

function linesOf(
  { servers, clients, lines, apart, hasClock }: Picture,
  standing: ReadonlySet<string>,
  root: string | undefined,
): DrawnLine[] {
  const isApart = new Set(apart)
  const stateOf = (one: string, other: string): DrawnLine['is'] =>
    isApart.has(one) !== isApart.has(other)
      ? 'cut'
      : (lines.find(({ from, to }) => (from === one && to === other) || (from === other && to === one))?.is ??
        'open')
  const drawn: DrawnLine[] = []
  for (const { name, state, parent } of servers)
    if (parent !== undefined && standing.has(parent) && standing.has(name))
      drawn.push({
        from: parent,
        to: name,
        kind: 'tree',
        is: state === 'orphan' || state === 'dead' ? 'lost' : stateOf(parent, name),
      })
  for (const { name, server, isLoggedIn } of clients)
    if (server !== undefined && standing.has(server))
      drawn.push({ from: server, to: name, kind: 'person', is: isLoggedIn ? stateOf(server, name) : 'lost' })
  if (root !== undefined && hasClock)
    drawn.push({ from: clockId, to: root, kind: 'clock', is: stateOf(clockId, root) })
  return drawn
}
