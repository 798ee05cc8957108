/** The screen of `jwp top`. */
import { visibleText } from '@jwp/protocol'
import cliTruncate from 'cli-truncate'
import { fitSections, type Section } from '../../shared/terminal/fit-sections.js'
import { plain, type Palette } from '../../shared/terminal/palette.js'
import { counted, grouped, short } from '../../shared/terminal/readable-numbers.js'
import { textColumns, type Cell } from '../../shared/terminal/text-columns.js'
import type { Holder, LogNow, ClusterLoad, ServerLoadNow, TopicLoad } from './cluster-load.js'

export interface Screen {
  readonly columns: number
  readonly rows: number
  readonly palette: Palette
}

interface Column {
  readonly title: string
  /** The key that sorts by this column. Default: the first letter of the title. */
  readonly key?: SortKey
  readonly show: (server: ServerLoadNow) => string
  /** The value to sort by, or undefined to sort by name. */
  readonly amount: ((server: ServerLoadNow) => number) | undefined
}

const longestName = 22

const columns: readonly Column[] = [
  {
    title: 'SERVER',
    show: ({ name, role }) =>
      `${cliTruncate(visibleText(name), longestName)}${role === 'child' ? '' : role === 'root' ? '*' : '?'}`,
    amount: undefined,
  },
  { title: 'CLIENTS', show: ({ clients }) => short(clients), amount: ({ clients }) => clients },
  { title: 'IN/s', show: (server) => short(server.in), amount: (server) => server.in },
  { title: 'OUT/s', show: ({ out }) => short(out), amount: ({ out }) => out },
  {
    title: 'CPU',
    key: 'p',
    show: ({ cpuPercent }) => `${Math.round(cpuPercent)}%`,
    amount: ({ cpuPercent }) => cpuPercent,
  },
  { title: 'MEM', show: ({ memoryBytes }) => short(memoryBytes), amount: ({ memoryBytes }) => memoryBytes },
  {
    title: 'LINK',
    show: ({ parentLatencyMs }) => (parentLatencyMs === undefined ? '–' : `${short(parentLatencyMs)}ms`),
    amount: ({ parentLatencyMs = 0 }) => parentLatencyMs,
  },
  { title: 'BEHIND', show: ({ behind }) => short(behind), amount: ({ behind }) => behind },
  { title: 'WAITING', show: ({ waiting }) => short(waiting), amount: ({ waiting }) => waiting },
]

export type SortKey = 's' | 'c' | 'i' | 'o' | 'p' | 'm' | 'l' | 'b' | 'w'

/** Converts a pressed key into a sort key, or undefined if it selects no column. */
export function sortKeyOf(typed: string): SortKey | undefined {
  const key = typed.toLowerCase()
  return columnOf(key) === undefined ? undefined : (key as SortKey)
}

const columnOf = (typed: string): Column | undefined =>
  columns.find(({ title, key }) => (key ?? title[0]!.toLowerCase()) === typed)

export function drawLoad(load: ClusterLoad, sortedBy: SortKey, screen: Screen): string[] {
  const { palette } = screen
  const sections = [
    serversOf(load, sortedBy),
    ...(load.topics.length > 0 ? [topicsOf(load.topics, sortedBy)] : []),
    ...(load.slowReaders.length > 0 ? [slowReadersOf(load)] : []),
  ]
  const summary = [totals(load), describeLog(load.log)]
  const lines = fitSections(sections, screen.rows - summary.length - 1)
  const heads = new Set(sections.flatMap(({ head }) => head))
  return [...summary, '', ...lines].map((line, k) => {
    const cut = screen.columns === Infinity ? line : cliTruncate(line, screen.columns)
    return k === 0 || heads.has(line) ? palette('bold', cut) : cut
  })
}

function totals({ servers, silent }: ClusterLoad): string {
  const sum = (read: (server: ServerLoadNow) => number): number =>
    servers.reduce((all, server) => all + read(server), 0)
  return [
    counted(servers.length, 'server'),
    ...(silent.length > 0 ? [`${silent.length} unreachable`] : []),
    counted(
      sum(({ clients }) => clients),
      'client',
    ),
    `${short(sum((server) => server.in))} messages/s in, ${short(sum(({ out }) => out))} out`,
  ].join(' · ')
}

function describeLog(log: LogNow | undefined): string {
  if (log === undefined) return 'no server reachable'
  return `log: ${counted(log.entries, 'entry', 'entries')}, ${short(log.bytes)}B, retained ${describeHolder(log.heldBy)}`
}

function describeHolder(holder: Holder): string {
  switch (holder.kind) {
    case 'retention':
      return 'by the retention policy'
    case 'server':
      return `for ${visibleText(holder.name)}, which is ${grouped(holder.behind)} behind`
    case 'reader':
      return `for ${readerName(holder)}, who is offline`
  }
}

const readerName = ({ username, device }: { username: string; device: string | undefined }): string =>
  visibleText(device === undefined ? username : `${username} (${device})`)

function serversOf({ servers, silent }: ClusterLoad, sortedBy: SortKey): Section {
  const by = columnOf(sortedBy)!.amount
  const sorted = servers.toSorted(
    (a, b) => (by === undefined ? 0 : by(b) - by(a)) || a.name.localeCompare(b.name, 'en', { numeric: true }),
  )
  const table = tableOf(
    columns.map(({ title }) => title),
    sorted.map((server) => columns.map(({ show }) => show(server))),
  )
  const missing = silent.map(
    ({ endpoint, reason }) => `${endpoint.hostname}:${endpoint.port} is unreachable: ${reason}`,
  )
  return { head: table.head, rows: [...table.rows, ...missing.map(visibleText)] }
}

function topicsOf(topics: readonly TopicLoad[], sortedBy: SortKey): Section {
  const sorted = topics.toSorted((a, b) =>
    sortedBy === 'o' ? (b.out ?? 0) - (a.out ?? 0) || b.in - a.in : b.in - a.in,
  )
  return tableOf(
    ['TOPIC', 'IN/s', 'OUT/s'],
    sorted.map((each) => [
      each.topic === undefined ? '(broadcast)' : visibleText(each.topic),
      short(each.in),
      each.out === undefined ? '–' : short(each.out),
    ]),
  )
}

const slowReadersOf = ({ slowReaders }: ClusterLoad): Section =>
  tableOf(
    ['SLOW SUBSCRIBER', 'BEHIND', 'AT'],
    slowReaders
      .toSorted((a, b) => b.behind - a.behind)
      .map((reader) => [readerName(reader), short(reader.behind), visibleText(reader.server)]),
  )

/** Builds a table with text columns aligned left and numeric columns aligned right. */
function tableOf(titles: readonly string[], rows: readonly (readonly string[])[]): Section {
  const cells = [titles, ...rows].map((row) =>
    row.map((text, k): Cell => ({ text, align: k === 0 || titles[k] === 'AT' ? 'left' : 'right' })),
  )
  const [head = '', ...lines] = textColumns(cells, plain)
  return { head: [head], rows: lines }
}
