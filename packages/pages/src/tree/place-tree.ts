/** Lays out trees of servers, with each node below its parent and no overlaps. */
export interface TreeNode {
  readonly id: string
  /** The parent's id. A node without a known parent is the top of its own tree. */
  readonly parent: string | undefined
  /** Whether the node is drawn smaller and closer to its parent, as clients are. */
  readonly isSmall?: boolean
}

export interface Spot {
  readonly x: number
  readonly y: number
}

export interface Frame {
  readonly width: number
  readonly height: number
  /** Free space around the trees. */
  readonly margin: { readonly top: number; readonly side: number; readonly bottom: number }
}

/** Maximum row height in pixels, however tall the frame is. */
const mostRowHeight = 165
/** Vertical distance from a server to its clients, in rows. */
const smallRow = 0.72
/** Width of a small node, in columns. */
const smallColumn = 0.8

/**
 * Gives each leaf its own column, and centres parents above their children. Nodes are sorted by name, so that a change
 * moves few of them.
 * @returns positions in pixels from the top left
 */
export function placeTree(nodes: readonly TreeNode[], { width, height, margin }: Frame): Map<string, Spot> {
  const below = childrenOf(nodes)
  const spots = new Map<string, Spot>()
  let columns = 0
  let rows = 1
  /** Positions a subtree in units of columns and rows, and returns its top node's column. */
  const place = ({ id, isSmall }: TreeNode, depth: number): number => {
    const y = depth - (isSmall === true ? 1 - smallRow : 0)
    rows = Math.max(rows, y)
    const own = below.get(id) ?? []
    const first = columns
    const places = own.map((child) => place(child, depth + 1))
    if (places.length === 0) columns += isSmall === true ? smallColumn : 1
    const x = places.length === 0 ? (first + columns) / 2 : (places[0]! + places.at(-1)!) / 2
    spots.set(id, { x, y })
    return x
  }
  for (const top of below.get(undefined) ?? []) place(top, 0)
  const columnWidth = (width - 2 * margin.side) / Math.max(1, columns)
  const rowHeight = Math.min(mostRowHeight, (height - margin.top - margin.bottom) / rows)
  for (const [id, { x, y }] of spots)
    spots.set(id, { x: margin.side + x * columnWidth, y: margin.top + y * rowHeight })
  return spots
}

/** Groups nodes by parent id, with top nodes under undefined. Nodes in a cycle count as top nodes. */
function childrenOf(nodes: readonly TreeNode[]): Map<string | undefined, TreeNode[]> {
  const byId = new Map(nodes.map((node) => [node.id, node]))
  const below = new Map<string | undefined, TreeNode[]>()
  for (const node of [...nodes].sort((a, b) => a.id.length - b.id.length || (a.id < b.id ? -1 : 1))) {
    const isTop = node.parent === undefined || !byId.has(node.parent) || isInRing(node, byId)
    const parent = isTop ? undefined : node.parent
    below.set(parent, [...(below.get(parent) ?? []), node])
  }
  return below
}

function isInRing(node: TreeNode, byId: ReadonlyMap<string, TreeNode>): boolean {
  let above = node.parent
  for (let steps = 0; above !== undefined && steps <= byId.size; steps++) {
    if (above === node.id) return true
    above = byId.get(above)?.parent
  }
  return false
}
