/** The table of `jwp topics`. */
import type { MessageReport, TopicReport } from '@jwp/protocol/internal'
import { duration } from '@jwp/protocol/options'
import cliTruncate from 'cli-truncate'
import { fittedTable, type Column } from '../../shared/terminal/fitted-table.js'
import { payloadText } from '../../shared/terminal/payload-text.js'
import { ageOf, amountOf, counted, grouped } from '../../shared/terminal/readable-numbers.js'

const payloadColumns = 24

export function drawTopics(topics: readonly TopicReport[], nowMs: number, width: number): string {
  if (topics.length === 0) return 'no topics'
  const columns: Column<TopicReport>[] = [
    { title: 'TOPIC', show: ({ topic }) => topic, minWidth: 24 },
    { title: 'MESSAGES', show: ({ messages }) => grouped(messages), isNumber: true },
    { title: 'BYTES', show: ({ bytes }) => amountOf(bytes, 'bytes'), isNumber: true },
    { title: 'AGE', show: ({ last }) => (last ? ageOf(nowMs - last.atMs) : '-'), isNumber: true },
    {
      title: 'LAST MESSAGE',
      show: ({ last }) => payloadOf(last),
      shorten: ({ last }, room) => payloadOf(last, room),
    },
    {
      title: 'RETAINED',
      show: ({ retained }) => payloadOf(retained),
      shorten: ({ retained }, room) => payloadOf(retained, room),
    },
    { title: 'POLICY', show: policyOf, shorten: (row, room) => cliTruncate(policyOf(row), room) },
    {
      title: 'SUBSCRIBERS',
      show: subscribersOf,
      shorten: (row, room) => cliTruncate(subscribersOf(row), room),
    },
  ]
  return fittedTable(columns, topics, width)
}

const payloadOf = (message: MessageReport | undefined, columns = payloadColumns): string =>
  message === undefined ? '-' : payloadText(message.payload, columns)

function policyOf({ policy }: TopicReport): string {
  if (policy === undefined) return 'default'
  const limits = [
    ...(policy.ageMs === undefined ? [] : [duration.show(policy.ageMs)]),
    ...(policy.messages === undefined ? [] : [counted(policy.messages, 'msg')]),
    ...(policy.bytes === undefined ? [] : [amountOf(policy.bytes, 'bytes')]),
  ]
  return limits.join(', ') || 'unlimited'
}

const subscribersOf = ({ subscribers, offlineSubscribers, groups }: TopicReport): string =>
  [
    grouped(subscribers),
    ...(offlineSubscribers > 0 ? [`${grouped(offlineSubscribers)} offline`] : []),
    ...(groups.length > 0 ? [counted(groups.length, 'group')] : []),
  ].join(' +')
