/** Opens an LMDB environment. Imports little, so that a checking process starts quickly. */
import type { RootDatabase } from 'lmdb'
import { quietLmdb } from './quiet-lmdb.js'

export interface TablesOptions {
  /**
   * True: a change counts as written once the disk has it, so it survives a loss of power. False: once the system has
   * it, so it survives the end of all processes; after a loss of power the folder may be unusable.
   */
  readonly sync: boolean
}

/** @throws Error of the system or of LMDB */
export async function openEnvironment(folder: string, { sync }: TablesOptions): Promise<RootDatabase> {
  // Most servers keep nothing on disk and need not load LMDB.
  const { open } = await import('lmdb')
  quietLmdb()
  // One transaction at a time is under way here, so nothing is gained by letting one overlap with another's flush.
  const durability = sync ? { overlappingSync: false } : { noSync: true }
  // Not in lmdb's types: the files hold verifiers of secrets.
  const privately = { permissionsMode: 0o600 }
  // The batches here are transactions already. A turn's own batch would add a promise that no code can reach, and its
  // failure would end the process.
  const batching = { eventTurnBatching: false }
  // Without `noSubdir`, lmdb takes a path with a dot in its last part for the name of a file.
  return open({ path: folder, noSubdir: false, maxDbs: 16, ...durability, ...batching, ...privately })
}

/** lmdb rejects with the fact that a commit failed, and prints the cause apart from that. */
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
