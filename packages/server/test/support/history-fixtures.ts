/** Folders for the tests of the history on disk. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { openHistory } from '#dist/shell/disk/open-history.js'
import { StoreUnderTest } from './stored-messages.js'

export function newFolder(t: ExecutionContext): string {
  const path = mkdtempSync(join(tmpdir(), 'jwp-history-'))
  t.teardown(() => {
    rmSync(path, { recursive: true, force: true })
  })
  return path
}

export async function openStore(path: string, segmentBytes = 10_000, sync = false) {
  const progress: string[] = []
  const { files, warnings } = await openHistory({ path, sync, onProgress: (line) => progress.push(line) })
  const store = new StoreUnderTest(Object.assign(files, { segmentBytes }))
  const settle = (fields?: object) => store.settle((write) => files.write(write), fields)
  return { store, files, warnings, progress, settle }
}

export const segmentFiles = (path: string, folder = 'history'): string[] =>
  readdirSync(join(path, folder))
    .filter((name) => name.endsWith('.segment'))
    .sort()
    .map((name) => join(path, folder, name))

export const segmentBytes = (path: string): number =>
  segmentFiles(path).reduce((sum, file) => sum + statSync(file).size, 0)

export const segmentText = (path: string): string =>
  segmentFiles(path)
    .map((file) => readFileSync(file, 'latin1'))
    .join()
