/** The curve from a server to its child or client, which is vertical at both ends. */
import type { Spot } from './place-tree.js'

/** The two control points of the cubic Bézier curve. */
export function bend(from: Spot, to: Spot): readonly [Spot, Spot] {
  const middle = (from.y + to.y) / 2
  return [
    { x: from.x, y: middle },
    { x: to.x, y: middle },
  ]
}

/** @param way position along the curve, from 0 at `from` to 1 at `to` */
export function pointOn(from: Spot, to: Spot, way: number): Spot {
  const [upper, lower] = bend(from, to)
  const back = 1 - way
  const [a, b, c, d] = [back ** 3, 3 * back ** 2 * way, 3 * back * way ** 2, way ** 3]
  return {
    x: a * from.x + b * upper.x + c * lower.x + d * to.x,
    y: a * from.y + b * upper.y + c * lower.y + d * to.y,
  }
}
