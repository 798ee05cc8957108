/** What `jwp top` shows of a server besides its status and metrics. Computed on demand. */
import { type LogIndex, anonymous, type ClientId } from '@jwp/protocol'
import type { LogHold, LogServices } from '../../replication/services.js'
import { busyTopics, type BusyTopics, type BusyTopicsNeeds } from './busy-topics.js'
import type { DeliveryParts } from '../delivery/parts.js'

/** Slow subscribers: clients that are behind the applied index because they do not read. */
const maxReported = 20

export type SlowReadersNeeds = Pick<DeliveryParts, 'commit' | 'log' | 'sessions' | 'streams'>

export interface SlowReader {
  /** Valid on this server, while the client is connected. */
  readonly client: ClientId
  readonly username: string
  readonly device: string | undefined
  /** Messages applied since its cursor, whether or not it subscribes to them. */
  readonly behind: number
}

/** Furthest behind first. A client that appears in only one sample may just be busy. */
export function slowReaders({ log, commit, streams, sessions }: SlowReadersNeeds): SlowReader[] {
  const { applied } = commit
  const slow: { client: ClientId; behind: number }[] = []
  for (const stream of streams.all)
    if (streams.isStuck(stream))
      for (const client of stream.clients) {
        const behind = log.activitiesBetween(Math.min(applied, streams.writtenUpTo(client)), applied)
        if (behind > 0) slow.push({ client, behind })
      }
  return slow
    .sort((a, b) => b.behind - a.behind)
    .slice(0, maxReported)
    .map(({ client, behind }) => {
      const { username = anonymous, device } = sessions.get(client)?.member ?? {}
      return { client, username, device, behind }
    })
}

export interface LoadReportNeeds extends BusyTopicsNeeds, SlowReadersNeeds {
  readonly retention: Pick<LogServices['retention'], 'hold'>
}

export interface LoadReport {
  readonly busy: BusyTopics
  readonly slowReaders: readonly SlowReader[]
  /** Why the oldest entry of the log is still kept; undefined: the log is empty. */
  readonly hold: LogHold | undefined
}

/** @param after the log index at which the previous query ended */
export const loadReportOf = (needs: LoadReportNeeds, after: LogIndex): LoadReport => ({
  busy: busyTopics(needs, after),
  slowReaders: slowReaders(needs),
  hold: needs.retention.hold,
})
