/** Opens an LMDB environment. Imports little, so that a checking process starts quickly. */
import type { RootDatabase } from 'lmdb'
import { quietLmdb } from './quiet-lmdb.js'

export interface TablesOptions {
  /**
   * True: a change counts as written after fsync, so it survives a power loss. False: it counts once the kernel has it,
   * so it survives process crashes, but after a power loss the folder may be unusable.
   */
  readonly sync: boolean
}

/** @throws a system or LMDB error */
export async function openEnvironment(folder: string, { sync }: TablesOptions): Promise<RootDatabase> {
  // Most servers keep nothing on disk and need not load LMDB.
  const { open } = await import('lmdb')
  quietLmdb()
  // One transaction at a time is under way here, so nothing is gained by letting one overlap with another's flush.
  const durability = sync ? { overlappingSync: false } : { noSync: true }
  // The files hold password verifiers, so only the owner may read them. This option is missing from lmdb's types.
  const privately = { permissionsMode: 0o600 }
  // Turn off lmdb's automatic batching per event-loop turn, since all writes here use explicit transactions. It creates
  // a promise that we cannot catch, so a failed commit would crash the process.
  const batching = { eventTurnBatching: false }
  // Without `noSubdir`, lmdb takes a path with a dot in its last part for the name of a file.
  return open({ path: folder, noSubdir: false, maxDbs: 16, ...durability, ...batching, ...privately })
}

/** Unwraps the cause of a failed commit. lmdb rejects with a generic error, and puts the cause in `commitError`. */
export async function reasonOf(error: unknown): Promise<unknown> {
  const { commitError } = error as { commitError?: Promise<unknown> }
  if (commitError === undefined) return error
  try {
    await commitError
    return error
  } catch (reason) {
    return reason
  }
}
