/** Animates nodes towards their target positions, with exponential easing. */
import type { Spot } from './place-tree.js'

/** Time in which the remaining distance halves. */
const halfMs = 90
const nearEnough = 0.3

/** Returns the positions after another `forMs`. New nodes appear directly at their target. */
export function glide(
  now: ReadonlyMap<string, Spot>,
  towards: ReadonlyMap<string, Spot>,
  forMs: number,
): Map<string, Spot> {
  const left = 0.5 ** (forMs / halfMs)
  const next = new Map<string, Spot>()
  for (const [id, to] of towards) {
    const from = now.get(id) ?? to
    const isThere = Math.hypot(from.x - to.x, from.y - to.y) < nearEnough
    next.set(id, isThere ? to : { x: to.x + (from.x - to.x) * left, y: to.y + (from.y - to.y) * left })
  }
  return next
}
