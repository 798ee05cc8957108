/** Fetches one or all pages of a list, prints the rows, and reports remaining pages and unresponsive servers. */
import { visibleText } from '@jwp/protocol'
import { pageLimits, type ClusterAnswer, type Paged } from '@jwp/protocol/internal'
import type { Settings } from '@jwp/protocol/options'
import type { OperatorClient } from '../access/operator-answer.js'
import type { listOptions } from '../options/list-options.js'
import { print, printJson } from '../terminal/print.js'
import { grouped } from '../terminal/readable-numbers.js'
import { asUsageError, warnOfUnanswered, withQuery, type Parameters } from './query.js'

export type ListSettings = Settings<typeof listOptions>

export interface List<Name, Row> {
  /** The command's name, which is also the key of the rows in the response. */
  readonly name: Name
  readonly path: string
  readonly parameters: Parameters
  /** The server's default order for this sort. */
  readonly isAscending: boolean
  /** Identifies a row for deduplication: if its sort value changes between requests, it can be on two pages. */
  readonly keyOf: (row: Row) => string
  /** @param width Infinity in a pipe, where nothing may be truncated */
  readonly draw: (rows: readonly Row[], nowMs: number, width: number) => string
}

export async function printList<Name extends string, Row>(
  server: OperatorClient,
  list: List<Name, Row>,
  settings: ListSettings,
): Promise<void> {
  const { name } = list
  const { rows, total, next, unanswered } = await fetchRows(server, list, settings).catch((failure) => {
    throw asUsageError(failure, `jwp ${name}`)
  })
  if (settings.json) printJson({ [name]: rows, total, next, unanswered })
  else {
    print(list.draw(rows, Date.now(), (process.stdout.isTTY && process.stdout.columns) || Infinity))
    const rest = next === undefined ? '' : `; add --all for the rest, or --cursor ${next} for the next page`
    if (next !== undefined || settings.cursor !== undefined)
      process.stderr.write(`${grouped(rows.length)} of ${grouped(total)} ${name}${visibleText(rest)}\n`)
  }
  warnOfUnanswered({ unanswered })
}

async function fetchRows<Name extends string, Row>(
  server: OperatorClient,
  { name, path, parameters, isAscending, keyOf }: List<Name, Row>,
  { reverse, all, limit = all ? pageLimits.max : undefined, cursor }: ListSettings,
): Promise<Paged & ClusterAnswer & { readonly rows: readonly Row[] }> {
  const order = reverse ? (isAscending ? 'desc' : 'asc') : undefined
  const rows = new Map<string, Row>()
  const unanswered = new Map<string, ClusterAnswer['unanswered'][number]>()
  for (;;) {
    const page = await server.ask<Paged & ClusterAnswer & Record<Name, readonly Row[]>>(
      withQuery(path, { ...parameters, order, limit, cursor }),
    )
    for (const row of page[name]) rows.set(keyOf(row), row)
    for (const each of page.unanswered) unanswered.set(each.server, each)
    cursor = page.next
    if (!all || cursor === undefined)
      return {
        rows: [...rows.values()],
        total: page.total,
        next: cursor,
        unanswered: [...unanswered.values()],
      }
  }
}
