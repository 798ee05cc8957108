/** The requests of `jwp level`. */
import type { LevelAnswer } from '@jwp/server/internal'
import { RequestRejected, type OperatorClient } from '../../shared/access/operator-answer.js'

/** @throws CliFailure */
export const readLevel = (server: OperatorClient): Promise<LevelAnswer> => server.ask('/level')

/**
 * A server's refusal names only some of the outdated servers, so the advice lists them all.
 * @throws CliFailure
 */
export async function raiseLevel(
  server: OperatorClient,
  level: number,
  by: string,
): Promise<{ index: number; level?: number }> {
  try {
    return await server.ask('/level', { level, by })
  } catch (error) {
    if (!(error instanceof RequestRejected) || error.status !== 409) throw error
    const now = await readLevel(server).catch(() => undefined)
    if (now === undefined || level <= now.speaks || now.behind.length === 0) throw error
    throw new RequestRejected(error.status, error.answer, `upgrade JWP on ${now.behind.join(', ')}`)
  }
}
