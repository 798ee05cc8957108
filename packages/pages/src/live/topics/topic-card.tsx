/** One topic or filter: what is stored, who reads it, its messages, and a form to publish. */
import type { TopicPage, TopicReport } from '@jwp/protocol/internal'
import { counted, duration, numeral, size, timeOf } from '../format.js'
import { Detail, Facts } from '../operator/detail.js'
import { Messages } from '../operator/messages.js'
import { Notices } from '../operator/notices.js'
import { Payload, Text } from '../operator/text.js'
import { usePolled } from '../operator/use-polled.js'
import { changed, hashOf, withQuery, type Route } from '../route.js'
import { PublishForm } from './publish-form.js'

const tailEveryMs = 1_000

interface TopicCardProps {
  readonly route: Route
  readonly name: string
  /** False for a filter with wildcards, whose per-topic figures are in the list beside the card. */
  readonly isTopic: boolean
  readonly revision: number
  readonly onPublish: () => void
}

export function TopicCard({ route, name, isTopic, revision, onPublish }: TopicCardProps) {
  const closed = route.params['topic'] && changed(route, { topic: undefined })
  return (
    <Detail kind={isTopic ? 'Topic' : 'Filter'} name={name} closed={closed}>
      {isTopic && <Figures topic={name} revision={revision} />}
      <Messages title="Recent messages" filter={name} everyMs={tailEveryMs} />
      <PublishForm topic={isTopic && !name.startsWith('$') ? name : ''} onPublish={onPublish} />
    </Detail>
  )
}

function Figures({ topic, revision }: { readonly topic: string; readonly revision: number }) {
  const result = usePolled<TopicPage>(withQuery('topics', { filter: topic }), { revision })
  const report = result.answer?.topics[0]
  return (
    <>
      <Notices result={result} lacking="subscribers" />
      {result.answer && !report && <p class="soft">This topic has no messages and no subscribers.</p>}
      {report && <Report {...report} />}
    </>
  )
}

function Report(report: TopicReport) {
  const { topic, messages, bytes, policy, subscribers, offlineSubscribers, groups, retained } = report
  return (
    <>
      <Facts
        of={{
          Stored: `${counted(messages, 'message')}, ${size(bytes)}`,
          Retention: <Text of={describePolicy(policy)} />,
          Subscribers: (
            <a href={hashOf('clients', { topic, state: 'all' })}>
              {numeral(subscribers)} connected
              {offlineSubscribers > 0 && `, ${numeral(offlineSubscribers)} offline`}
            </a>
          ),
          Groups:
            groups.length > 0 &&
            groups.map((group, index) => [
              index > 0 && ', ',
              <a key={group} href={hashOf('groups', { group })}>
                <Text of={group} />
              </a>,
            ]),
        }}
      />
      {retained && (
        <>
          <div class="bar">
            <h3>Retained value</h3>
            <time class="soft">{timeOf(retained.atMs)}</time>
          </div>
          <Payload of={retained.payload} />
        </>
      )}
    </>
  )
}

function describePolicy(policy: TopicReport['policy']): string {
  if (policy === undefined) return 'default'
  const { filter, ageMs, messages, bytes } = policy
  const limits = [
    ageMs !== undefined && duration(ageMs),
    messages !== undefined && counted(messages, 'message'),
    bytes !== undefined && size(bytes),
  ]
  return `${limits.filter(Boolean).join(', ') || 'unlimited'} (${filter})`
}
