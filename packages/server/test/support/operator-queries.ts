/** The operator's queries on a lone core, run to their end. */
import type { ClientSort, ClientSummary, TopicReport, TopicSort } from '@jwp/protocol/internal'
import type { ClientSelection } from '#dist/core/broker/monitoring/clients/client-list.js'
import type { Findings, Lookup, Match } from '#dist/core/broker/monitoring/clients/client-lookup.js'
import { finish } from '#dist/core/base/turn-budget.js'
import type { Page } from '#dist/core/broker/monitoring/paging.js'
import type { HistoryCore } from './history-core.js'

const itemsOf = <Item>({ entries }: Page<Item>): Item[] => entries.map(([, item]) => item)

export function operatorOf({ lone }: HistoryCore) {
  const { queries } = lone.core
  const pageOf = <Sort>(sort: Sort, isDescending: boolean) => ({ sort, isDescending, limit: 1_000 })
  const find = (lookup: Lookup): Match[] => {
    const findings = finish(queries.answer({ ask: 'client', lookup })) as Findings
    return finish(queries.resolveClient(lookup, [findings], new Set(['me'])))
  }
  return {
    find,
    show: (id: string) => find({ id })[0]!.client,
    /** The verdict, and the codes of its reasons. */
    why: (id: string, topic: string) => {
      const { verdict, reasons } = find({ id, topic })[0]!.verdict!
      return { short: [verdict, ...reasons.map(({ code }) => code)].join(' '), reasons }
    },
    clients: (selection: ClientSelection = {}, sort: ClientSort = 'id') =>
      itemsOf(
        finish(
          queries.answer({ ask: 'clients', selection, page: pageOf(sort, sort === 'lag') }),
        ) as Page<ClientSummary>,
      ),
    offline: () => itemsOf(finish(queries.offlineClients({}, pageOf('id' as const, false)))),
    topics: (filter?: string, sort: TopicSort = 'topic'): TopicReport[] =>
      itemsOf(finish(queries.topics(filter, pageOf(sort, sort !== 'topic')))),
    level: (parent?: string) => itemsOf(finish(queries.topicLevel(parent, pageOf('topic', false)))),
    subscribers: (...topics: string[]) => finish(queries.answer({ ask: 'subscribers', topics })),
  }
}
