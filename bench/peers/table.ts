/**
 * Summarises benchmark runs as a table: each system's medians with their spread, and the ratios between systems that
 * were measured in the same round.
 */
import { spreadOf, type Spread } from '../spread.js'
import type { CellResult } from './cell.js'
import type { Column, Row } from './rows.js'

/** A run is undisturbed if unrelated processes used less than this percentage of a core. */
const calmBelowPct = 25

export interface Cell {
  readonly system: string
  readonly round: number
  /** Whether the machine was idle when the run began. */
  readonly beganQuiet: boolean
  readonly result: CellResult
}

export interface RowResult {
  readonly row: Row
  readonly cells: readonly Cell[]
  /** The systems that could not be measured, with the reasons. */
  readonly missing: readonly { readonly system: string; readonly why: string }[]
}

export interface Line {
  /** A system, or a ratio of two. */
  readonly name: string
  readonly values: readonly (Spread | undefined)[]
  readonly calm: number
  readonly rounds: number
}

/** One line for each system that has figures, then the ratios. */
export function linesOf({ row, cells }: RowResult): Line[] {
  const names = row.systems.map(({ name }) => name).filter((name) => measured(cells, name).length > 0)
  const lines = names.map((name): Line => {
    const all = measured(cells, name)
    const counted = calmOnes(all)
    const values = row.columns.map(({ figure, title }) => spreadIn(title, counted, figure))
    return { name, values, calm: all.filter(isCalm).length, rounds: all.length }
  })
  for (const [name, by] of row.ratios) {
    const pairs = measured(cells, name).flatMap((cell) => {
      const other = measured(cells, by).find(({ round }) => round === cell.round)
      return other === undefined ? [] : [[cell, other] as const]
    })
    if (pairs.length === 0) continue
    const calm = pairs.filter((pair) => pair.every(isCalm))
    const counted = calm.length > 0 ? calm : pairs
    const values = row.columns.map((column) => ratioOf(column, counted))
    lines.push({ name: `${name} ÷ ${by}`, values, calm: calm.length, rounds: pairs.length })
  }
  return lines
}

export function drawRow(result: RowResult): string {
  const { row, cells, missing } = result
  const head = ['', ...row.columns.map(({ title }) => title), 'calm runs']
  const body = linesOf(result).map(({ name, values, calm, rounds }) => [
    name,
    ...values.map(drawSpread),
    `${calm} of ${rounds}`,
  ])
  const failures = cells.flatMap(({ system, round, result: outcome }) =>
    'error' in outcome ? [`${system}: run ${round} failed: ${outcome.error}`] : [],
  )
  const notes = [
    ...missing.map(({ system, why }) => `${system}: not measured, ${why}`),
    ...failures,
    others(cells),
  ]
  return [`### ${row.id}: ${row.title}`, '', ...drawTable([head, ...body]), '', ...notes].join('\n')
}

interface Good {
  readonly round: number
  readonly beganQuiet: boolean
  readonly figures: Readonly<Record<string, number | null | undefined>>
}

function measured(cells: readonly Cell[], system: string): Good[] {
  return cells.flatMap(({ system: name, round, beganQuiet, result }) =>
    name === system && 'figures' in result ? [{ round, beganQuiet, figures: result.figures }] : [],
  )
}

/** Whether a run was undisturbed. If other processes' use is unknown, an idle machine at the start is enough. */
const isCalm = ({ beganQuiet, figures }: Good): boolean =>
  (figures['othersPct'] ?? (beganQuiet ? 0 : Infinity)) < calmBelowPct

/** Selects the undisturbed runs, or all runs if none was undisturbed. */
function calmOnes(all: readonly Good[]): readonly Good[] {
  const calm = all.filter(isCalm)
  return calm.length > 0 ? calm : all
}

function spreadIn(title: string, cells: readonly Good[], figure: string): Spread {
  return spreadOf(
    title,
    '',
    // A missing time means that the event never happened, and counts as infinite.
    cells.map(({ figures }) => figures[figure] ?? Infinity),
  )
}

/** Returns undefined if a ratio is not finite, as when both systems lost 0 messages. */
function ratioOf({ figure, title }: Column, pairs: readonly (readonly [Good, Good])[]): Spread | undefined {
  const ratios = pairs.map(([one, by]) => (one.figures[figure] ?? NaN) / (by.figures[figure] ?? NaN))
  return ratios.every(Number.isFinite) ? spreadOf(title, '', ratios) : undefined
}

function drawSpread(spread: Spread | undefined): string {
  if (spread === undefined) return ''
  const { min, median, max } = spread
  return min === max ? drawNumber(median) : `${drawNumber(median)} (${drawNumber(min)}–${drawNumber(max)})`
}

export function drawNumber(value: number): string {
  if (value === Infinity) return 'never'
  if (Math.abs(value) >= 100 || Number.isInteger(value)) return Math.round(value).toLocaleString('en')
  return value.toFixed(Math.abs(value) >= 10 ? 1 : Math.abs(value) >= 1 ? 2 : 3)
}

function drawTable(lines: readonly (readonly string[])[]): string[] {
  const widths = lines[0]!.map((_, k) => Math.max(3, ...lines.map((line) => line[k]!.length)))
  const draw = (line: readonly string[]): string =>
    `| ${line.map((word, k) => (k === 0 ? word.padEnd(widths[k]!) : word.padStart(widths[k]!))).join(' | ')} |`
  const rule = `|${widths.map((width, k) => `${'-'.repeat(width + 1)}${k === 0 ? '-' : ':'}`).join('|')}|`
  return [draw(lines[0]!), rule, ...lines.slice(1).map(draw)]
}

function others(cells: readonly Cell[]): string {
  const shares = cells.flatMap(({ result }) =>
    'figures' in result && result.figures['othersPct'] !== undefined ? [result.figures['othersPct']] : [],
  )
  const noisy = cells.filter(({ beganQuiet }) => !beganQuiet).length
  const waited =
    noisy === 0 ? '' : `; ${noisy} of ${cells.length} cells began on a machine that was not quiet`
  if (shares.length === 0) return `Others' share was not measured${waited}.`
  const [least, most] = [Math.min(...shares), Math.max(...shares)].map(Math.round)
  return `Others took ${least} to ${most} % of a core${waited}.`
}
