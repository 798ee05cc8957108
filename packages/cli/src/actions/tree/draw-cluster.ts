/** Draws a cluster's status as a tree, one line per server. */
import { visibleText, type ServerStatus } from '@jwp/protocol'
import type { Palette, Style } from '../../shared/terminal/palette.js'
import { counted, grouped } from '../../shared/terminal/readable-numbers.js'
import { textColumns, type Cell } from '../../shared/terminal/text-columns.js'
import { healthOf } from './server-health.js'
import { forestOf, type NetworkView, type SilentServer, type TreeNode } from '@jwp/server/internal'

/** Returns a summary line, then the trees: roots first, and unattached servers last. */
export function drawCluster(view: NetworkView, palette: Palette): string[] {
  const forest = forestOf(view)
  const showNames = view.servers.some((status) => !isDefaultName(status))
  const areMixed = new Set(view.servers.map(versionOf)).size > 1
  const rows: Cell[][] = []
  for (const top of forest.tops) addNode(rows, top, '', '', { showNames, areMixed })
  for (const silent of forest.silent) rows.push(silentRow(silent, '', showNames))
  return [palette('bold', visibleText(summary(view))), ...textColumns(rows, palette)]
}

interface Shown {
  readonly showNames: boolean
  /** The servers differ in version, so each line also shows its protocol versions. */
  readonly areMixed: boolean
}

function addNode(rows: Cell[][], node: TreeNode, branch: string, indent: string, show: Shown): void {
  rows.push(serverRow(node.status, branch, show))
  const count = node.children.length + node.silentChildren.length
  for (const [at, child] of node.children.entries()) {
    const isLast = at === count - 1
    addNode(rows, child, indent + (isLast ? '└─ ' : '├─ '), indent + (isLast ? '   ' : '│  '), show)
  }
  for (const [at, silent] of node.silentChildren.entries()) {
    const isLast = node.children.length + at === count - 1
    rows.push(silentRow(silent, indent + (isLast ? '└─ ' : '├─ '), show.showNames))
  }
}

function serverRow(status: ServerStatus, branch: string, { showNames, areMixed }: Shown): Cell[] {
  const endpoint = `${status.hostname}:${status.port}`
  const health = healthOf(status)
  return [
    {
      text: branch + (showNames ? nameOf(status) : endpoint),
      style: status.role === 'root' ? 'bold' : undefined,
    },
    ...(showNames ? [{ text: endpoint }] : []),
    { text: status.role, style: roleStyle[status.role] },
    { text: clientsOf(status), align: 'right' },
    { text: `log ${grouped(status.log.applied)}`, align: 'right', style: 'dim' },
    areMixed ? { text: versionOf(status), style: 'yellow' } : { text: `jwp ${status.version}`, style: 'dim' },
    { text: health.text, style: health.style },
  ]
}

/** Formats the software and protocol versions: `jwp 0.2.0, protocol 2–3`. */
function versionOf({ version, protocol: [oldest, newest] }: ServerStatus): string {
  return `jwp ${version}, protocol ${oldest === newest ? newest : `${oldest}–${newest}`}`
}

/** Formats the client count, with the server's limit if it has one: `5/5 clients`. */
function clientsOf({ clients, maxClients }: ServerStatus): string {
  return maxClients === undefined ? counted(clients, 'client') : `${clients}/${maxClients} clients`
}

function silentRow(silent: SilentServer, branch: string, showNames: boolean): Cell[] {
  const endpoint = `${silent.endpoint.hostname}:${silent.endpoint.port}`
  const identity: Cell[] = showNames
    ? [{ text: `${branch}?` }, { text: endpoint }]
    : [{ text: branch + endpoint }]
  return [
    ...identity,
    { text: 'silent', style: 'red' },
    { text: '' },
    { text: '' },
    { text: '' },
    { text: silent.reason, style: 'red' },
  ]
}

function summary(view: NetworkView): string {
  const roots = view.servers.filter((status) => status.role === 'root')
  const clients = view.servers.reduce((sum, status) => sum + status.clients, 0)
  const parts = [counted(view.servers.length, 'server'), counted(clients, 'client')]
  if (view.silent.length > 0) parts.push(`${view.silent.length} unreachable`)
  if (roots.length === 0) parts.push('no root')
  if (roots.length > 1) parts.push(`${roots.length} separate trees`)
  if (roots.length === 1) {
    const { clock, epoch } = roots[0]!
    parts.push(`epoch ${epoch === undefined ? '–' : Number.parseInt(epoch, 10)}`)
    parts.push(clock.mode === 'hybrid' ? 'no clock: hybrid time' : `clock ${clock.host}:${clock.port}`)
  }
  const strict = newestStrictStatus(view.servers)
  if (strict !== undefined) parts.push(`strict, members ${strict.members.join(', ') || '–'}`)
  const versions = new Set(view.servers.map(versionOf))
  if (versions.size === 1) parts.push(...versions)
  return parts.join(' · ')
}

const newestStrictStatus = (servers: readonly ServerStatus[]): ServerStatus['strict'] =>
  servers.flatMap(({ strict }) => strict ?? []).sort((a, b) => b.term - a.term)[0]

const roleStyle: Record<ServerStatus['role'], Style | undefined> = {
  root: 'cyan',
  child: undefined,
  orphan: 'yellow',
}

const isDefaultName = (status: ServerStatus) => status.name === `${status.hostname}:${status.port}`
const nameOf = (status: ServerStatus) => (isDefaultName(status) ? '-' : status.name)
