/** The topics, as a tree or as the matches of a filter. */
import { isExactFilter } from '@jwp/protocol'
import { useEffect, useState } from 'preact/hooks'
import { useRevision } from '../operator/use-polled.js'
import { hashOf, type Route } from '../route.js'
import { TopicCard } from './topic-card.js'
import { TopicMatches } from './topic-matches.js'
import { TopicTree } from './topic-tree.js'

export function TopicsView({ route }: { readonly route: Route }) {
  const { filter, topic } = route.params
  const [revision, refresh] = useRevision()
  const chosen = topic ?? filter
  return (
    <div class="split">
      <section class="card" aria-labelledby="list">
        <h2 id="list">Topics</h2>
        <FilterForm filter={filter} />
        {filter === undefined ? (
          <TopicTree route={route} revision={revision} />
        ) : (
          <TopicMatches route={route} revision={revision} />
        )}
      </section>
      {chosen !== undefined && (
        <TopicCard
          key={`${topic === undefined} ${chosen}`}
          {...{ route, revision, name: chosen, isTopic: isExactFilter(chosen) }}
          onPublish={refresh}
        />
      )}
    </div>
  )
}

function FilterForm({ filter = '' }: { readonly filter: string | undefined }) {
  const [draft, setDraft] = useState(filter)
  useEffect(() => setDraft(filter), [filter])
  const submit = (event: SubmitEvent): void => {
    event.preventDefault()
    location.assign(hashOf('topics', { filter: draft || undefined }))
  }
  return (
    <form class="fields" role="search" onSubmit={submit}>
      <input
        type="search"
        aria-label="Topic filter"
        placeholder="Filter, e.g. fleet/+/state"
        autocapitalize="off"
        spellcheck={false}
        value={draft}
        onInput={({ currentTarget }) => setDraft(currentTarget.value)}
      />
      <button type="submit">Show</button>
      {filter !== '' && <a href={hashOf('topics')}>Back to the tree</a>}
    </form>
  )
}
