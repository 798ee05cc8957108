/** The busiest topics among the most recent messages. */
import { visibleText } from '@jwp/protocol'

export function BusyTopics({ topics }: { readonly topics: readonly (readonly [string, number])[] }) {
  const most = topics[0]?.[1] ?? 1
  return (
    <section class="card" aria-labelledby="topics">
      <h2 id="topics">Topics of the last 200 messages</h2>
      <ul class="topics">
        {topics.map(([topic, count]) => (
          <li key={topic}>
            <span>{visibleText(topic)}</span>{' '}
            <meter min={0} max={most} value={count} aria-label={`${visibleText(topic)}: ${count}`} />{' '}
            <span>{count}</span>
          </li>
        ))}
      </ul>
    </section>
  )
}
