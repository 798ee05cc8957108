/**
 * A cluster's record as files, with a compare-and-set that holds no lock, so that a paused server blocks no other. The
 * file `after-N` holds the record that has replaced version N, and the highest N is current. A hard link creates a name
 * only if it is free, so one writer wins. A late writer may recreate a name that was removed, but that is not current.
 */
import { createHash, randomUUID } from 'node:crypto'
import { linkSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { appliesTo, clusterRecordShape, type ClusterRecord, type RecordWrite } from '@jwp/protocol/internal'
import { flushFolder } from '@jwp/transport/internal'

const nameAfter = (version: number): string => `after-${version}`
const codeOf = (error: unknown): string | undefined => (error as NodeJS.ErrnoException).code
const sha256Hex = (text: string): string => createHash('sha256').update(text).digest('hex')

/** The versions that the files have replaced, highest first. */
const replacedIn = (folder: string): number[] =>
  readdirSync(folder)
    .flatMap((name) => /^after-(\d+)$/.exec(name)?.[1] ?? [])
    .map(Number)
    .sort((a, b) => b - a)

/** @throws Error if the file is damaged or cannot be read */
export function readRecord(folder: string): ClusterRecord | undefined {
  const [newest] = replacedIn(folder)
  if (newest === undefined) return undefined
  try {
    return clusterRecordShape(JSON.parse(readFileSync(join(folder, nameAfter(newest)), 'utf8')), 'the record')
  } catch (error) {
    if (codeOf(error) === 'ENOENT' && replacedIn(folder)[0] !== newest) return readRecord(folder)
    throw error
  }
}

/**
 * Applies the write if the record still has its version.
 * @param mustLast the record must survive a crash of the machine
 */
export async function writeRecord(folder: string, write: RecordWrite, mustLast: boolean): Promise<void> {
  if (!appliesTo(readRecord(folder), write, sha256Hex)) return
  const draft = join(folder, `draft-${randomUUID()}`)
  const text = JSON.stringify(write.record)
  try {
    // Without a flush, the write takes less time than a round trip through the thread pool.
    if (mustLast) await writeFile(draft, text, { mode: 0o600, flush: true })
    else writeFileSync(draft, text, { mode: 0o600 })
    linkSync(draft, join(folder, nameAfter(write.ifVersion)))
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error
  } finally {
    rmSync(draft, { force: true })
  }
  if (mustLast) await flushFolder(folder)
  for (const version of replacedIn(folder))
    if (version < write.ifVersion) rmSync(join(folder, nameAfter(version)), { force: true })
}
