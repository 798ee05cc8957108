/** A table with titles. */
import { plain } from './palette.js'
import { grouped } from './readable-numbers.js'
import { textColumns } from './text-columns.js'

/** Columns of numbers are aligned to the right. */
export function table(titles: readonly string[], rows: readonly (readonly (string | number)[])[]): string {
  const cells = [titles, ...rows].map((row) =>
    row.map((value, at) => ({
      text: typeof value === 'number' ? grouped(value) : value,
      align: typeof rows[0]![at] === 'number' ? ('right' as const) : ('left' as const),
    })),
  )
  return textColumns(cells, plain).join('\n')
}
