/** Slow subscribers: clients that are behind the applied index because they do not read. */
import { anonymous, type ClientId } from '@jwp/protocol'
import type { Sessions } from '../sessions/sessions.js'
import type { Streams } from '../delivery/streams.js'
import type { Commit } from '../../replication/log/commit.js'
import type { Log } from '../../replication/log/log.js'

const maxReported = 20

export interface SlowReadersNeeds {
  readonly log: Pick<Log, 'activitiesBetween'>
  readonly commit: Pick<Commit, 'applied'>
  readonly streams: Pick<Streams, 'all' | 'isStuck' | 'writtenUpTo'>
  readonly sessions: Pick<Sessions, 'get'>
}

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
