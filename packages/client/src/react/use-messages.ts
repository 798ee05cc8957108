/** A topic's messages: a page of its history, continued by a subscription from that page's cursor. */
import { BadOption, type Activity, type Broadcast, type Receipt } from '@jwp/client'
import { listen, useSend, useView, type Reloadable, type Source, type View } from './use-view.js'

export interface MessagesOptions {
  /** How many past messages are loaded at first, and by each `loadOlder` (default: 50). */
  readonly pageSize?: number | undefined
  /** New messages push out the oldest beyond this number, or beyond what `loadOlder` has reached (default: 1,000). */
  readonly maxMessages?: number | undefined
}

export interface Messages<T = Activity> extends View, Reloadable {
  /** Oldest first. A message's `cursor` serves as its React key. */
  readonly messages: readonly Broadcast<T>[]
  readonly hasOlder: boolean
  /** Adds the previous page. `isLoading` is true meanwhile, and a failure shows in `error`. */
  readonly loadOlder: () => void
  /** Messages may be missing, because they were gone before this client could read them, or the log was replaced. */
  readonly hasGap: boolean
  readonly send: (activity: T) => Promise<Receipt>
}

type List<T> = Omit<Messages<T>, 'reload' | 'send'>

const initial: List<never> = {
  messages: [],
  hasOlder: false,
  loadOlder: () => undefined,
  hasGap: false,
  isLoading: true,
  error: undefined,
}

/** @param topic a topic, or a filter if `send` is not used. Undefined reads nothing */
export function useMessages<T = Activity>(
  topic: string | undefined,
  { pageSize = 50, maxMessages = 1_000 }: MessagesOptions = {},
): Messages<T> {
  const list = useView<List<T>>(topic, initial, (source) => follow(source, pageSize, maxMessages), [
    pageSize,
    maxMessages,
  ])
  return { ...list, send: useSend(topic, false) }
}

/** A cursor may change when a partition heals, but this does not. */
const idOf = ({ publisher, n }: Broadcast<unknown>): string => `${publisher} ${n}`

async function follow<T>(source: Source<List<T>>, pageSize: number, maxMessages: number): Promise<void> {
  if (!(pageSize >= 1 && pageSize <= 1_000 && maxMessages >= 1))
    throw new BadOption('useMessages: pageSize must be from 1 to 1,000, and maxMessages at least 1')
  const limit = Math.min(pageSize, maxMessages)
  const { connection, topic, signal, show } = source
  let messages: readonly Broadcast<T>[] = []
  /** The cursor for older messages; undefined if there are none. */
  let before: string | undefined
  let isLoading = false

  async function loadPage(): Promise<string> {
    show({ isLoading: (isLoading = true) })
    try {
      const page = await connection.history<T>(topic, { before, limit, signal })
      const known = new Set(messages.map(idOf))
      messages = [...page.messages.filter((message) => !known.has(idOf(message))), ...messages]
      maxMessages = Math.max(maxMessages, messages.length)
      before = page.more ? page.before : undefined
      show({ messages, hasOlder: page.more, error: undefined, ...(page.gap && { hasGap: true }) })
      return page.after
    } finally {
      show({ isLoading: (isLoading = false) })
    }
  }

  const cursor = await loadPage()
  if (signal.aborted) return
  for (const event of ['gap', 'rewound'] as const) listen(source, event, () => show({ hasGap: true }))
  show({
    loadOlder: () => {
      if (before !== undefined && !isLoading) loadPage().catch((error: Error) => show({ error }))
    },
  })
  await connection.subscribe<T>(topic, { from: { cursor }, signal }).forEach((message) => {
    // A retained message comes again at the start and after a gap, out of order.
    if (message.past === 'retained') return
    messages = [...messages, message]
    // A page that is on its way must still meet the oldest message.
    if (messages.length > maxMessages && !isLoading) {
      messages = messages.slice(-maxMessages)
      before = messages[0]!.cursor
    }
    show({ messages, hasOlder: before !== undefined })
  })
}
