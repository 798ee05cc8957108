/** The tables of `jwp clients`. */
import type { ClientIdentity, ClientSummary } from '@jwp/protocol/internal'
import { fittedTable, type Column } from '../../shared/terminal/fitted-table.js'
import { ageOf, grouped } from '../../shared/terminal/readable-numbers.js'

export const lagOf = ({ lag, isLagUpperBound }: ClientSummary): string =>
  `${isLagUpperBound === true ? '≤' : ''}${grouped(lag)}`

const identityColumns: readonly Column<ClientIdentity>[] = [
  { title: 'ID', show: ({ id }) => id, minWidth: 23 },
  { title: 'USER', show: ({ username = '-' }) => username },
  { title: 'PROTO', show: ({ protocol }) => protocol },
  { title: 'ADDRESS', show: ({ address = '-' }) => address, minWidth: 15 },
  { title: 'SERVER', show: ({ server = '-' }) => server },
]
const stateColumn: Column<ClientIdentity> = { title: 'STATE', show: ({ state }) => state, minWidth: Infinity }

export function drawClients(clients: readonly ClientSummary[], nowMs: number, width: number): string {
  if (clients.length === 0) return 'no clients'
  const columns: Column<ClientSummary>[] = [
    ...identityColumns,
    ...(clients.some(({ state }) => state !== 'connected') ? [stateColumn] : []),
    {
      title: 'AGE',
      show: ({ sinceMs }) => (sinceMs === undefined ? '-' : ageOf(nowMs - sinceMs)),
      isNumber: true,
    },
    { title: 'SUBS', show: ({ subscriptions }) => grouped(subscriptions), isNumber: true },
    { title: 'IN FLIGHT', show: ({ inFlight }) => grouped(inFlight), isNumber: true },
    { title: 'LAG', show: lagOf, isNumber: true },
  ]
  return fittedTable(columns, clients, width)
}

/** Lists the clients that match an ambiguous id. Nothing is truncated, so that the operator can copy a name. */
export const drawCandidates = (clients: readonly ClientIdentity[]): string =>
  fittedTable(
    [...identityColumns, stateColumn, { title: 'CONNECTION', show: ({ connection = '-' }) => connection }],
    clients,
    Infinity,
  )
