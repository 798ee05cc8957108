/** Who is logged in anywhere in the network: each server is asked for its own, since only it knows from where they come. */
import type { ServerId, ServerStatus } from '@jwp/protocol'
import { walkNetwork, type SilentServer } from '@jwp/server'
import { askAsOperator, operatorPlace, type AskedPlace } from '../access/ask-as-operator.js'
import { operatorAnswer } from '../access/operator-answer.js'

/** As a server tells it. */
export interface ToldSession {
  readonly username: string
  readonly device?: string
  /** Unix milliseconds. */
  readonly sinceMs: number
  readonly behind: number
  readonly address?: string
}

export interface NetworkSession extends ToldSession {
  /** Name of the server that it is at. */
  readonly server: string
}

export interface NetworkSessions {
  readonly sessions: readonly NetworkSession[]
  /** The servers that have answered. */
  readonly servers: readonly ServerStatus[]
  /** Servers whose users are not among them. */
  readonly silent: readonly SilentServer[]
}

/** @throws CliFailure when the first server does not answer */
export async function networkSessions(asked: AskedPlace): Promise<NetworkSessions> {
  const sessions = new Map<ServerId, readonly NetworkSession[]>()
  const { host, port } = operatorPlace(asked, elsewhere)
  const { failures, servers, silent } = await walkNetwork([{ host, port, secret: '' }], async (target) => {
    // Servers of one machine may each have a token of their own, which the keyring knows; else one is the network's.
    const place = operatorPlace({ ...asked, host: target.host, port: target.port }, elsewhere)
    const answer = operatorAnswer(await askAsOperator(place, '/users', undefined), 'jwp users', 'jwp tree')
    const { status, sessions: told } = answer as unknown as SessionsAnswer
    sessions.set(
      status.id,
      told.map((session) => ({ ...session, server: status.name })),
    )
    return status
  })
  if (failures.length > 0) throw failures[0]
  return { sessions: [...sessions.values()].flat().sort(byName), servers, silent }
}

/** The command that names a server of another machine. */
const elsewhere = 'jwp users list -rh <host> -rp <port>'

interface SessionsAnswer {
  readonly status: ServerStatus
  readonly sessions: readonly ToldSession[]
}

const byName = (a: NetworkSession, b: NetworkSession): number =>
  a.username < b.username ? -1 : a.username > b.username ? 1 : a.sinceMs - b.sinceMs
