/**
 * Generated passwords that may be in use but have not been printed yet. They are on disk before any server hears of
 * them, so that an interrupted `jwp users add --from` leaves no account whose password nobody knows.
 */
import { randomUUID } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { stateFolder, replaceFileSync } from '@jwp/transport/internal'
import { CliFailure } from '../../shared/failure/cli-failure.js'

export interface UserPassword {
  readonly username: string
  readonly password: string
}

/** The passwords that one run has generated. */
export interface PendingPasswords {
  readonly path: string
  /** The `host:port` that they were sent to. */
  readonly server: string
  readonly users: readonly UserPassword[]
}

/** Not in the default runtime folder, which a reboot empties. */
const pendingFolder = (): string => join(stateFolder(), 'new-passwords')

/** @throws CliFailure */
export function readPending(): PendingPasswords[] {
  const folder = pendingFolder()
  let path = folder
  try {
    const names = existsSync(folder) ? readdirSync(folder).filter((name) => name.endsWith('.json')) : []
    return names.map((name) => {
      path = join(folder, name)
      const { server, users } = JSON.parse(readFileSync(path, 'utf8')) as PendingPasswords
      return { path, server, users: users.map(({ username, password }) => ({ username, password })) }
    })
  } catch (error) {
    // The message of a syntax error quotes the file.
    const why = (error as NodeJS.ErrnoException).code ?? 'it is damaged'
    throw CliFailure.failed(
      `cannot read the passwords of an interrupted run from ${path}: ${why}`,
      `move ${path} away`,
    )
  }
}

/** @throws CliFailure */
export function keepPending(server: string, users: readonly UserPassword[]): PendingPasswords {
  const folder = pendingFolder()
  const path = join(folder, `${randomUUID()}.json`)
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 })
    replaceFileSync(path, JSON.stringify({ server, users }))
  } catch (error) {
    throw CliFailure.failed(
      `cannot keep the generated passwords in ${folder}, so nobody was added: ${(error as Error).message}`,
      'set XDG_STATE_HOME to a folder that you can write to',
    )
  }
  return { path, server, users }
}

export const dropPending = ({ path }: PendingPasswords): void => rmSync(path, { force: true })
