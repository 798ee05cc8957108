/** Clients that have not been written all that is applied, because they do not take it. */
import { anonymous, type ClientId } from '@jwp/protocol'
import type { Sessions } from '../sessions/sessions.js'
import type { Streams } from '../delivery/streams.js'
import type { Commit } from '../../replication/log/commit.js'
import type { Log } from '../../replication/log/log.js'

const mostTold = 20

export interface SlowReadersNeeds {
  readonly log: Pick<Log, 'activitiesBetween'>
  readonly commit: Pick<Commit, 'applied'>
  readonly streams: Pick<Streams, 'all' | 'isStuck' | 'writtenUpTo'>
  readonly sessions: Pick<Sessions, 'get'>
}

export interface SlowReader {
  /** Of this server, as long as it is connected. */
  readonly client: ClientId
  readonly username: string
  readonly device: string | undefined
  /** Messages that have come since, whether it takes them or not. */
  readonly behind: number
}

/** The furthest behind first. Who is among them at one look only is perhaps just busy. */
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
    .slice(0, mostTold)
    .map(({ client, behind }) => {
      const { username = anonymous, device } = sessions.get(client)?.member ?? {}
      return { client, username, device, behind }
    })
}
