/** A table whose sort column and order are in the URL. */
import type { ComponentChildren } from 'preact'
import { useLayoutEffect } from 'preact/hooks'
import { changed, type Route } from '../route.js'

export interface Column<Row, Sort extends string = never> {
  readonly title: string
  readonly cell: (row: Row) => ComponentChildren
  readonly sort?: Sort
  /** Aligned to the right, and sorted in descending order at first, as the API does. */
  readonly isNumeric?: boolean
  /** The column is hidden in narrower tables, unless it is the sort column. */
  readonly needs?: 'medium' | 'wide'
}

interface TableProps<Row> {
  readonly label: string
  /** The first column is the row header and the default sort column. */
  readonly columns: readonly Column<Row, string>[]
  readonly rows: readonly Row[]
  readonly keyOf: (row: Row, index: number) => string
  readonly isChosen?: (row: Row) => boolean
  /** The current route, needed only for a sortable table. */
  readonly route?: Route
}

export function Table<Row>({ label, columns, rows, keyOf, isChosen, route }: TableProps<Row>) {
  // Restore the focus, which a row loses when re-sorting moves it.
  const focused = document.activeElement as HTMLElement | null
  useLayoutEffect(() => {
    if (document.activeElement === document.body) focused?.focus({ preventScroll: true })
  })
  const isSortedBy = (sort: string | undefined): boolean =>
    sort !== undefined && sort === (route?.params['sort'] ?? columns[0]!.sort)
  const classOf = ({ isNumeric, needs, sort }: Column<Row, string>): string =>
    `${isNumeric ? 'numeric' : ''} ${needs === undefined || isSortedBy(sort) ? '' : needs}`
  const heading = (column: Column<Row, string>) => {
    const { title, sort, isNumeric } = column
    const isSorted = isSortedBy(sort)
    const isDescending = (route?.params['order'] ?? (isNumeric ? 'desc' : 'asc')) === 'desc'
    const order = isSorted ? (isDescending ? 'asc' : 'desc') : undefined
    return (
      <th
        key={title}
        scope="col"
        class={classOf(column)}
        aria-sort={isSorted ? (isDescending ? 'descending' : 'ascending') : undefined}
      >
        {route && sort ? <a href={changed(route, { sort, order, cursor: undefined })}>{title}</a> : title}
      </th>
    )
  }
  return (
    <div class="table list" tabIndex={0} role="region" aria-label={label}>
      <table>
        <thead>
          <tr>{columns.map(heading)}</tr>
        </thead>
        <tbody>
          {rows.map((row, index) => (
            <tr key={keyOf(row, index)} class={isChosen?.(row) ? 'chosen' : ''}>
              <th scope="row">{columns[0]!.cell(row)}</th>
              {columns.slice(1).map((column) => (
                <td key={column.title} class={classOf(column)}>
                  {column.cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  )
}
