/** Chunks and folders for the tests of the history stores. */
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import type { ExecutionContext } from 'ava'
import { asEpoch } from '@jwp/protocol'
import type { Chunk, HistoryStore, HistoryWrite } from '@jwp/server/core'

export const epoch = asEpoch('1.root#a')
export const noChange: HistoryWrite = { remove: [], add: [], topics: [], state: undefined }

export const chunkAt = (n: number, length = 1_000, topic = 'a'): Chunk => ({
  topic,
  batch: { epoch, from: n - 1, to: n, firstTimestamp: n, lastTimestamp: n },
  first: n,
  last: n,
  firstTimestamp: n,
  lastTimestamp: n,
  count: 1,
  length,
})

export const contentOf = ({ length, last }: Chunk): Buffer => Buffer.alloc(length, `${last},`)

export const adding = (chunks: readonly Chunk[]): HistoryWrite => ({
  ...noChange,
  add: chunks.map((chunk) => [chunk, contentOf(chunk)]),
})

export function conditionOf(store: HistoryStore, chunk: Chunk): string {
  const content = store.read(chunk)
  if (typeof content === 'string') return content
  return contentOf(chunk).equals(content) ? 'intact' : 'wrong'
}

export function newFolder(t: ExecutionContext): string {
  const path = mkdtempSync(join(tmpdir(), 'jwp-history-'))
  t.teardown(() => {
    rmSync(path, { recursive: true, force: true })
  })
  return path
}

export const segmentFiles = (path: string): string[] =>
  readdirSync(join(path, 'history'))
    .filter((name) => name.endsWith('.segment'))
    .sort()
    .map((name) => join(path, 'history', name))

export const segmentBytes = (path: string): number =>
  segmentFiles(path).reduce((sum, file) => sum + (statSync(file, { throwIfNoEntry: false })?.size ?? 0), 0)

/** Polls until the condition holds. Only the test's timeout limits the wait. */
export async function until(isMet: () => boolean): Promise<void> {
  while (!isMet()) await setTimeout(10)
}
