/** Operator routes for topics and their messages. */
import { whyNoTopic, type Timestamp } from '@jwp/protocol'
import {
  parseCursor,
  topicSorts,
  type ClusterAnswer,
  type TopicLevel,
  type TopicPage,
  type TopicReport,
} from '@jwp/protocol/internal'
import { operatorNameIn } from './body-fields.js'
import type { OperatorRoute, OperatorServer } from './operator-api.js'
import { filterIn, limitIn, pagedOf, pageIn, pageParameters } from './query-fields.js'

const payloadBytes = 4_096
const maxMessages = 200

/** The route behind `jwp topics`, which lists topics. */
const listRoute = (server: OperatorServer): OperatorRoute => ({
  path: '/topics',
  parameters: ['filter', ...pageParameters],
  isForPages: true,
  read: async (query) => {
    const request = pageIn(query, topicSorts, ['topic'])
    const page = await server.cluster.run(
      server.core().queries.topics(filterIn(query.get('filter'), 'filter'), request),
    )
    const reports = page.entries.map(([, report]) => report)
    const { complete, unanswered } = await subscribersOf(server, reports)
    const topics = reports.map(complete)
    // Leave out a topic that was requested by name but is not in use.
    if (page.total === 1 && topics.length === 1 && isUnused(topics[0]!))
      return [200, { topics: [], total: 0, unanswered }]
    return [200, { topics, ...pagedOf(request, page), unanswered } satisfies TopicPage]
  },
})

const isUnused = ({ messages, retained, subscribers, offlineSubscribers, groups }: TopicReport): boolean =>
  retained === undefined && messages + subscribers + offlineSubscribers + groups.length === 0

/** One level of the live page's tree. */
const treeRoute = (server: OperatorServer): OperatorRoute => ({
  path: '/topics/tree',
  parameters: ['parent', 'limit', 'cursor'],
  isForPages: true,
  read: async (query) => {
    const request = pageIn(query, ['topic'], ['topic'])
    // The first level of `/a` is empty.
    const parent = query.has('parent') ? (filterIn(query.get('parent'), 'parent') ?? '') : undefined
    const page = await server.cluster.run(server.core().queries.topicLevel(parent, request))
    const { complete, unanswered } = await subscribersOf(
      server,
      page.entries.flatMap(([, { topic }]) => topic ?? []),
    )
    const nodes = page.entries.map(([, node]) => ({ ...node, topic: node.topic && complete(node.topic) }))
    return [200, { nodes, ...pagedOf(request, page), unanswered } satisfies TopicLevel]
  },
})

/** Asks every server for its subscriber counts. `complete` adds a topic's total to its report. */
async function subscribersOf(
  { cluster }: OperatorServer,
  reports: readonly TopicReport[],
): Promise<ClusterAnswer & { readonly complete: (report: TopicReport) => TopicReport }> {
  const topics = reports.map(({ topic }) => topic)
  const { answers, unanswered } = await cluster.askAll({ ask: 'subscribers', topics })
  const all = [...answers.values()]
  const sums = new Map(topics.map((topic, k) => [topic, all.reduce((sum, counts) => sum + counts[k]!, 0)]))
  return { unanswered, complete: (report) => ({ ...report, subscribers: sums.get(report.topic)! }) }
}

/** GET reads recent messages, whatever the ACLs say. POST publishes one as `anonymous`. */
const messagesRoute = ({ core, cluster, requests }: OperatorServer): OperatorRoute => ({
  path: '/messages',
  parameters: ['filter', 'limit', 'before', 'after'],
  fields: ['topic', 'payload', 'retain'],
  isForPages: true,
  read: async (query) => {
    const request = {
      filter: filterIn(query.get('filter'), 'filter') ?? '#',
      limit: limitIn(query, maxMessages),
      before: timestampIn(query, 'before'),
      after: timestampIn(query, 'after'),
      payloadBytes,
    }
    return [200, await cluster.run(core().queries.messages(request))]
  },
  change: ({ topic, payload, retain = false, by }) => {
    const whyNot = whyNoTopic(topic)
    if (whyNot !== undefined) throw new Error(whyNot)
    if (typeof payload !== 'string') throw new Error('payload must be a string')
    if (typeof retain !== 'boolean') throw new Error('retain must be true or false')
    const message = { topic: topic as string, payload: new TextEncoder().encode(payload), isRetained: retain }
    return requests.ask({
      type: 'client-action',
      action: { does: 'publish', ...message, by: operatorNameIn(by) },
    })
  },
})

function timestampIn(query: URLSearchParams, name: string): Timestamp | undefined {
  const given = query.get(name)
  const cursor = given === null ? undefined : parseCursor(given)
  if (given !== null && cursor === undefined)
    throw new Error(`invalid cursor: pass ${name} as an earlier answer has it`)
  return cursor?.timestamp
}

export const topicRoutes = [listRoute, treeRoute, messagesRoute]
