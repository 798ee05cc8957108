/**
 * What the newest messages are about. It is read from the log when somebody asks: nothing is counted before.
 */
import { inboxKindOf, type ClientId, type LogIndex } from '@jwp/protocol'
import type { Streams } from '../delivery/streams.js'
import type { TopicReaders } from '../delivery/topic-readers.js'
import type { Commit } from '../../replication/log/commit.js'
import type { Log } from '../../replication/log/log.js'

/** Runs of the log that one question looks at, the newest first: others wait meanwhile. */
const mostRuns = 8_192
const mostTopics = 50
/** Clients of a topic's filters that are looked at, so that who has several counts once. */
const mostCompared = 1_000

export interface BusyTopicsNeeds {
  readonly log: Pick<Log, 'activitiesBetween' | 'base' | 'runUpTo'>
  readonly commit: Pick<Commit, 'applied'>
  readonly topicReaders: Pick<TopicReaders, 'of'>
  readonly streams: Pick<Streams, 'all'>
}

export interface BusyTopics {
  /** Of these places of the log: after the one, up to the other. */
  readonly after: LogIndex
  readonly upTo: LogIndex
  /** So many messages are there… */
  readonly messages: number
  /** …and so many of them, the newest, were looked at. */
  readonly seen: number
  /** The busiest, most messages first. */
  readonly topics: readonly BusyTopic[]
}

export interface BusyTopic {
  /** Undefined: they are for everybody. Inboxes count as one. */
  readonly topic: string | undefined
  /** Of those that were looked at. */
  readonly messages: number
  /** Clients of this server that take it; undefined: each message has readers of its own. */
  readonly readers: number | undefined
}

/** @param after where the last question ended */
export function busyTopics(needs: BusyTopicsNeeds, after: LogIndex): BusyTopics {
  const { log, commit } = needs
  const upTo = commit.applied
  const from = Math.min(upTo, Math.max(after, log.base))
  const counts = new Map<string | undefined, number>()
  let seen = 0
  for (let [index, runs] = [upTo, 0]; index > from && runs < mostRuns; runs++) {
    const run = log.runUpTo(index)
    const count = Math.min(run.count, index - from)
    index -= count
    if (run.kind !== 'activity') continue
    const topic = withoutOwner(run.topic)
    counts.set(topic, (counts.get(topic) ?? 0) + count)
    seen += count
  }
  const busiest = [...counts].sort(([, a], [, b]) => b - a).slice(0, mostTopics)
  return {
    ...{ after: from, upTo, messages: log.activitiesBetween(from, upTo), seen },
    topics: busiest.map(([topic, messages]) => ({ topic, messages, readers: readersOf(topic, needs) })),
  }
}

/** There are as many inboxes as users, and together they are what an operator looks for. */
function withoutOwner(topic: string | undefined): string | undefined {
  const kind = topic === undefined ? undefined : inboxKindOf(topic)
  return kind === undefined ? topic : `$${kind}/+`
}

function readersOf(
  topic: string | undefined,
  { streams, topicReaders }: BusyTopicsNeeds,
): number | undefined {
  if (topic === undefined) {
    let count = 0
    for (const { taken, clients } of streams.all) if (taken !== 'topics') count += clients.size
    return count
  }
  return inboxKindOf(topic) === undefined ? countOnce(topicReaders.of(topic)) : undefined
}

function countOnce(filters: readonly ReadonlySet<ClientId>[]): number {
  const sizes = filters.map(({ size }) => size)
  const sum = sizes.reduce((all, size) => all + size, 0)
  if (sizes.length < 2) return sum
  // Above that the answer is too low by those that only the smaller filters have.
  return sum > mostCompared ? Math.max(...sizes) : new Set(filters.flatMap((each) => [...each])).size
}
