/** Collects the logged-in clients from every server, because only a client's own server knows its address. */
import type { ServerId, ServerStatus } from '@jwp/protocol'
import { walkNetwork, type SilentServer } from '@jwp/server'
import { askAsOperator, operatorTarget, type TargetOptions } from '../access/ask-as-operator.js'
import { operatorAnswer } from '../access/operator-answer.js'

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
  const sessions = new Map<ServerId, readonly ClusterSession[]>()
  const { host, port } = operatorTarget(asked, elsewhere)
  const { failures, servers, silent } = await walkNetwork([{ host, port, secret: '' }], async (target) => {
    // Local servers may each have their own token in the keyring. Remote servers must share one.
    const place = operatorTarget({ ...asked, host: target.host, port: target.port }, elsewhere)
    const answer = operatorAnswer(await askAsOperator(place, '/users', undefined), 'jwp users', 'jwp tree')
    const { status, sessions: reported } = answer as unknown as SessionsAnswer
    sessions.set(
      status.id,
      reported.map((session) => ({ ...session, server: status.name })),
    )
    return status
  })
  if (failures.length > 0) throw failures[0]
  return { sessions: [...sessions.values()].flat().sort(byName), servers, silent }
}

/** Example command for a remote server, shown if there is no local one. */
const elsewhere = 'jwp users list -rh <host> -rp <port>'

interface SessionsAnswer {
  readonly status: ServerStatus
  readonly sessions: readonly ReportedSession[]
}

const byName = (a: ClusterSession, b: ClusterSession): number =>
  a.username < b.username ? -1 : a.username > b.username ? 1 : a.sinceMs - b.sinceMs
