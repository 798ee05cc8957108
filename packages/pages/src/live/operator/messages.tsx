/** The recent messages of a filter, newest first, with a live tail. */
import { originOfDeadLetter } from '@jwp/protocol'
import type { MessagePage } from '@jwp/protocol/internal'
import { useEffect, useRef, useState } from 'preact/hooks'
import { counted, timeOf } from '../format.js'
import { hashOf, withQuery, type Params } from '../route.js'
import { get, type Failure } from './api.js'
import { withNewer, withOlder, type ListedMessage, type MessageList } from './message-list.js'
import { Notices } from './notices.js'
import { poll } from './poll.js'
import { Payload, Text } from './text.js'

interface MessagesProps {
  readonly title: string
  /** The topic filter. It must stay constant, so key the component by it. */
  readonly filter: string
  readonly everyMs: number
}

export function Messages({ title, filter, everyMs }: MessagesProps) {
  const [list, setList] = useState<MessageList>()
  const [failure, setFailure] = useState<Failure>()
  const [isPaused, setPaused] = useState(false)
  const latest = useRef(list)
  const show = (next: MessageList): void => setList((latest.current = next))
  const urlOf = (params: Params): string => withQuery('messages', { filter, limit: '50', ...params })

  useEffect(() => {
    if (isPaused) return undefined
    return poll(everyMs, async (signal) => {
      const { answer, failure } = await get<MessagePage>(urlOf({ after: latest.current?.after }), signal)
      if (signal.aborted) return undefined
      setFailure(failure)
      if (answer !== undefined) show(withNewer(latest.current, answer))
      return failure
    })
  }, [isPaused])

  const showOlder = async (before: string): Promise<void> => {
    // Pause the tail, or new messages would push the older ones out of the list again.
    setPaused(true)
    const { answer, failure } = await get<MessagePage>(urlOf({ before }))
    setFailure(failure)
    if (answer !== undefined && latest.current?.before === before) show(withOlder(latest.current, answer))
  }

  return (
    <>
      <div class="bar">
        <h3>
          {title} <span class={`tag ${isPaused ? 'warn' : 'good'}`}>{isPaused ? 'paused' : 'live'}</span>
        </h3>
        <button type="button" onClick={() => setPaused(!isPaused)}>
          {isPaused ? 'Resume' : 'Pause'}
        </button>
      </div>
      <Notices result={{ answer: list, failure }} />
      {list?.messages.length === 0 && <p class="soft">There are none in the history.</p>}
      {list !== undefined && list.messages.length > 0 && (
        <div class="messages" tabIndex={0} role="region" aria-label={title}>
          <ol>
            {list.messages.map((message) => (
              <Message key={message.cursor} message={message} hasTopic={message.topic !== filter} />
            ))}
          </ol>
          {list.before !== undefined && (
            <button type="button" class="link" onClick={() => void showOlder(list.before!)}>
              Show older messages
            </button>
          )}
        </div>
      )}
    </>
  )
}

const deadReasons = {
  failed: 'Failed',
  'lease-expired': 'Lease expired',
  'member-lost': 'Member lost',
  unknown: 'Failed for an unknown reason',
}

function Message({ message, hasTopic }: { readonly message: ListedMessage; readonly hasTopic: boolean }) {
  const { atMs, username, retain, payload, dead, followsGap } = message
  const topic = dead === undefined ? message.topic : dead.topic || originOfDeadLetter(message.topic)
  return (
    <li>
      <p class="meta">
        <time>{timeOf(atMs)}</time>
        {hasTopic && (
          <a href={hashOf('topics', { topic })}>
            <Text of={topic} />
          </a>
        )}
        <Text of={username} />
        {retain && <span class="tag">retained</span>}
      </p>
      <Payload of={payload} />
      {dead !== undefined && (
        <p class="cause">
          {deadReasons[dead.reason]} after {counted(dead.attempts, 'attempt')}
          {dead.error !== undefined && <Text of={`: ${dead.error}`} />}
        </p>
      )}
      {followsGap && (
        <p class="notice">Messages were skipped here: more arrived than the tail fetches at once.</p>
      )}
    </li>
  )
}
