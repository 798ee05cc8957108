/** Draws lines and messages on a canvas: many times a second, with the colours of the page. */
import { bend, pointOn } from '../../tree/line-curve.js'
import type { Spot } from '../../tree/place-tree.js'
import type { Arrangement, DrawnLine } from './arrange.js'
import type { Dot } from './dots.js'

export interface Inks {
  readonly line: string
  readonly faint: string
  readonly bad: string
  readonly up: string
  readonly down: string
  readonly clock: string
  readonly copy: string
  readonly talk: string
}

export function inksOf(element: Element): Inks {
  const style = getComputedStyle(element)
  const ink = (name: string): string => style.getPropertyValue(`--${name}`).trim()
  return {
    line: ink('line'),
    faint: ink('faint'),
    bad: ink('bad'),
    up: ink('up'),
    down: ink('down'),
    clock: ink('clock'),
    copy: ink('copy'),
    talk: ink('talk'),
  }
}

export interface Scenery {
  readonly arrangement: Arrangement
  /** Current positions, which may still be animating towards those of the arrangement. */
  readonly spots: ReadonlyMap<string, Spot>
  readonly dots: readonly Dot[]
  /** Whether motion is reduced, in which case each message is drawn at the middle of its link. */
  readonly isStill: boolean
}

const dotRadius = { up: 7.5, down: 6.5, clock: 6, copy: 3.5, talk: 3.5 } as const

export function paint(pen: CanvasRenderingContext2D, inks: Inks, scenery: Scenery): void {
  const { arrangement, spots, dots, isStill } = scenery
  const { scale } = arrangement
  for (const line of arrangement.lines) {
    const [from, to] = [spots.get(line.from), spots.get(line.to)]
    if (from !== undefined && to !== undefined) drawLine(pen, inks, line, from, to)
  }
  for (const { from, to, kind, way } of dots) {
    const [start, end] = [spots.get(from), spots.get(to)]
    if (start === undefined || end === undefined) continue
    const { x, y } = pointOn(start, end, isStill ? 0.5 : way)
    pen.beginPath()
    pen.arc(x, y, dotRadius[kind] * Math.max(0.7, scale), 0, 2 * Math.PI)
    pen.fillStyle = inks[kind]
    pen.fill()
  }
}

function drawLine(
  pen: CanvasRenderingContext2D,
  inks: Inks,
  { kind, is }: DrawnLine,
  from: Spot,
  to: Spot,
): void {
  pen.beginPath()
  pen.moveTo(from.x, from.y)
  const [upper, lower] = bend(from, to)
  pen.bezierCurveTo(upper.x, upper.y, lower.x, lower.y, to.x, to.y)
  pen.lineWidth = kind === 'tree' ? 2.5 : 1.5
  pen.strokeStyle = is === 'cut' || is === 'mute' ? inks.bad : is === 'lost' ? inks.faint : inks.line
  pen.setLineDash(is === 'open' ? (kind === 'clock' ? [2, 5] : []) : is === 'slow' ? [12, 5] : [4, 7])
  pen.stroke()
  pen.setLineDash([])
  if (is === 'cut') drawCross(pen, pointOn(from, to, 0.5), inks.bad)
}

function drawCross(pen: CanvasRenderingContext2D, { x, y }: Spot, ink: string): void {
  const arm = 7
  pen.beginPath()
  pen.moveTo(x - arm, y - arm)
  pen.lineTo(x + arm, y + arm)
  pen.moveTo(x + arm, y - arm)
  pen.lineTo(x - arm, y + arm)
  pen.lineWidth = 3
  pen.strokeStyle = ink
  pen.stroke()
}
