/** Collects the logged-in clients from every server, because only a client's own server knows its address. */
import type { ServerStatus } from '@jwp/protocol'
import type { SilentServer } from '@jwp/server/internal'
import { askAsOperator, type TargetOptions } from '../../shared/access/ask-as-operator.js'
import { ClusterServers, silentServer, type ListedTarget } from '../../shared/access/cluster-servers.js'
import { operatorAnswer } from '../../shared/access/operator-answer.js'

/** A session as its server reports it. */
export interface ReportedSession {
  readonly username: string
  readonly device?: string
  /** Login time, in Unix milliseconds. */
  readonly sinceMs: number
  readonly behind: number
  readonly address?: string
}

export interface ClusterSession extends ReportedSession {
  /** Name of the server that the client is connected to. */
  readonly server: string
}

export interface ClusterSessions {
  readonly sessions: readonly ClusterSession[]
  /** The servers that have answered. */
  readonly servers: readonly ServerStatus[]
  /** Servers that did not answer, whose sessions are missing. */
  readonly silent: readonly SilentServer[]
}

/** @throws CliFailure when the first server does not answer */
export async function clusterSessions(asked: TargetOptions): Promise<ClusterSessions> {
  const list = await new ClusterServers(asked, elsewhere).list()
  const sessions: ClusterSession[][] = []
  const servers: ServerStatus[] = []
  const silent = [...list.silent]
  const collect = async ({ target }: ListedTarget): Promise<void> => {
    const answer = operatorAnswer(await askAsOperator(target, '/users', undefined), 'jwp users', 'jwp tree')
    const { status, sessions: reported } = answer as unknown as SessionsAnswer
    sessions.push(reported.map((session) => ({ ...session, server: status.name })))
    servers.push(status)
  }
  await Promise.all(
    list.servers.map((server) =>
      collect(server).catch((failure: unknown) => silent.push(silentServer(server.status, failure))),
    ),
  )
  return { sessions: sessions.flat().sort(byName), servers, silent }
}

/** Example command for a remote server, shown if there is no local one. */
const elsewhere = 'jwp users list -rh <host> -rp <port>'

interface SessionsAnswer {
  readonly status: ServerStatus
  readonly sessions: readonly ReportedSession[]
}

const byName = (a: ClusterSession, b: ClusterSession): number =>
  a.username < b.username ? -1 : a.username > b.username ? 1 : a.sinceMs - b.sinceMs
