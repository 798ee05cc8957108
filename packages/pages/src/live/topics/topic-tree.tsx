/** The topic tree. A level is fetched only while it is expanded, one page at a time. */
import { visibleText } from '@jwp/protocol'
import type { TopicLevel, TopicNode } from '@jwp/protocol/internal'
import { useState } from 'preact/hooks'
import { counted } from '../format.js'
import { Notices } from '../operator/notices.js'
import { Pager } from '../operator/pager.js'
import { PayloadLine, Text } from '../operator/text.js'
import { usePolled } from '../operator/use-polled.js'
import { changed, hashOf, withQuery, type Route } from '../route.js'

/** Slower than other lists, since the server scans all topics for each open level. */
const everyMs = 10_000

interface TreeProps {
  readonly route: Route
  readonly revision: number
  /** The parent path, or undefined for the top level. The empty string is the parent of `/a`. */
  readonly parent?: string
}

export function TopicTree({ route, revision, parent }: TreeProps) {
  const [cursor, setCursor] = useState<string>()
  const result = usePolled<TopicLevel>(withQuery('topics/tree', { parent, cursor, limit: '50' }), {
    everyMs,
    revision,
  })
  const { answer } = result
  return (
    <div class="levels">
      <Notices result={result} lacking={parent === undefined ? 'subscribers' : undefined} />
      {answer?.total === 0 && <p class="soft">No topic has stored or retained messages.</p>}
      <ul>
        {answer?.nodes.map((node) => (
          <Node key={node.path} {...{ route, revision, node }} />
        ))}
      </ul>
      <Pager of={visibleText(parent ?? 'topics')} cursor={cursor} next={answer?.next} go={setCursor} />
    </div>
  )
}

function Node({ route, revision, node: { path, below, topic } }: TreeProps & { readonly node: TopicNode }) {
  const chosen = route.params['topic']
  const [isExpanded, setExpanded] = useState(chosen?.startsWith(`${path}/`) === true)
  const name = <Text of={path.slice(path.lastIndexOf('/') + 1) || '(empty)'} />
  return (
    <li>
      <div class={`node ${path === chosen ? 'chosen' : ''}`}>
        {below > 0 && (
          <button
            type="button"
            aria-expanded={isExpanded}
            aria-label={topic && `Topics under ${visibleText(path)}`}
            onClick={() => setExpanded(!isExpanded)}
          >
            {topic === undefined && name}
          </button>
        )}
        {topic && <a href={changed(route, { topic: path })}>{name}</a>}
        {topic?.retained && <PayloadLine of={topic.retained.payload} />}
        {below > 0 ? (
          <a class="count" href={hashOf('topics', { filter: `${path}/#` })}>
            {counted(below, 'topic')}
          </a>
        ) : (
          <span class="count soft">{counted(topic?.messages ?? 0, 'message')}</span>
        )}
      </div>
      {isExpanded && below > 0 && <TopicTree {...{ route, revision }} parent={path} />}
    </li>
  )
}
