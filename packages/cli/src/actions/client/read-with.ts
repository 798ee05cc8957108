/** A connection for a command that only reads and then exits. */
import { BadOption, NotAllowed, Refused, type Connection } from '@jwp/client'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { logIn, type LoginSettings } from './log-in.js'

/** Timeout for one request, long enough to include a failover. */
export const readTimeoutMs = 30_000

/** @throws CliFailure */
export async function readWith<Result>(
  login: Omit<LoginSettings, 'presence'>,
  command: string,
  read: (connection: Connection) => Promise<Result>,
): Promise<Result> {
  // Log in without the device name, or the server would send that device's backlog.
  const connection = await logIn({ ...login, device: undefined, presence: false, broadcasts: false })
  try {
    return await read(connection)
  } catch (error) {
    throw explained(error, command)
  } finally {
    await connection.close()
  }
}

function explained(error: unknown, command: string): unknown {
  if (error instanceof BadOption) return CliFailure.usage(error.message, `jwp ${command} --help`)
  if (error instanceof NotAllowed)
    return CliFailure.refused(error.message, 'log in (-u, -s) as a user with subscribe permission')
  if (error instanceof Refused) return CliFailure.refused(error.message)
  if (error instanceof Error && error.name === 'TimeoutError')
    return CliFailure.unreachable(`no answer within ${readTimeoutMs / 1_000} seconds`, 'jwp tree')
  return error
}
