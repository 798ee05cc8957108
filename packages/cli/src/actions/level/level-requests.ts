/** The requests of `jwp level`. */
import { newestLevel } from '@jwp/protocol'
import { StatusLines, walkNetwork, type LevelAnswer } from '@jwp/server'
import { serverVersions } from '@jwp/server/internal'
import { findLocalServer } from '../../shared/access/ask-as-operator.js'
import { RequestRejected, type OperatorClient } from '../../shared/access/operator-answer.js'
import { dialTlsOf } from '../../shared/secrets/operator-tls.js'

/**
 * Reads the cluster's feature level and its servers' versions. A server below level 6 does not list the versions. If
 * that server is local, this uses its secret from the runtime folder to ask each server, as `jwp tree` does.
 * @throws CliFailure
 */
export async function readLevel(server: OperatorClient): Promise<LevelAnswer> {
  const answer = await server.ask<LevelAnswer>('/level')
  const { host, port, tls } = server.place
  const secret = findLocalServer(host, port)?.secret
  if (answer.servers !== undefined || secret === undefined) return answer
  const lines = new StatusLines(tls && dialTlsOf(tls))
  const view = await walkNetwork([{ host, port, secret }], lines.ask).finally(() => lines.close())
  if (view.servers.length === 0) return answer
  return { ...answer, newest: newestLevel, ...serverVersions(view, newestLevel, answer.behind) }
}

/**
 * A server's refusal names only some of the outdated servers, so the advice lists them all.
 * @throws CliFailure
 */
export async function raiseLevel(
  server: OperatorClient,
  level: number,
  by: string,
): Promise<{ index: number }> {
  try {
    return await server.ask('/level', { level, by })
  } catch (error) {
    if (!(error instanceof RequestRejected) || error.status !== 409) throw error
    const now = await readLevel(server).catch(() => undefined)
    if (now === undefined || level <= now.speaks || now.behind.length === 0) throw error
    throw new RequestRejected(error.status, error.answer, `upgrade JWP on ${now.behind.join(', ')}`)
  }
}
