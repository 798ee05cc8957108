/** Checks the index for corruption in a child process, since a corrupt page can crash LMDB. */
import { existsSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { startCheck } from '../../lmdb/check-process.js'
import { DamagedData } from '../../records/record.js'

/** Releases with this format leave these files: while their check runs, and with the reason once it has failed. */
const damagedFile = 'damaged'
export const markerFiles = ['unchecked', damagedFile]

/** Why the index cannot be used, or undefined if it can. */
export async function checkIndex(folder: string): Promise<string | undefined> {
  if (existsSync(join(folder, damagedFile))) return readFileSync(join(folder, damagedFile), 'utf8')
  const bytes = statSync(join(folder, 'data.mdb'), { throwIfNoEntry: false })?.size ?? 0
  if (bytes === 0) return 'data.mdb is missing or empty'
  try {
    return (await startCheck('@jwp/server/check-history', [folder], bytes).verdict).flaw
  } catch (error) {
    return error instanceof DamagedData ? error.message : undefined
  }
}
