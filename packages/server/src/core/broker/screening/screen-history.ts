/**
 * When this server joins a cluster whose log shares no history with its own, removes the archived messages that the
 * cluster forbids, before other servers copy them.
 */
import { DamagedChunk } from '../history/storage/archive.js'
import type { Archiver } from '../history/archiver.js'
import { chunkOf, cut, type Slice } from '../history/storage/chunks.js'
import type { Chunk } from '../history/storage/store.js'
import type { HistoryParts } from '../history/parts.js'

export interface ScreenHistoryNeeds extends HistoryParts {
  readonly archiver: Pick<Archiver, 'write'>
}

/**
 * Checks all messages that were archived before this server joined the cluster, without pausing. No archive write may
 * be in progress.
 */
export function screenHistory(
  { log, archive, archiver }: ScreenHistoryNeeds,
  admits: (body: Uint8Array, topic: string | undefined) => boolean,
): void {
  const own = new Set(log.lineage.map(([epoch]) => epoch))
  for (const epoch of new Set(archive.coverage.map((range) => range.epoch))) {
    if (own.has(epoch)) continue
    for (const chunk of [...archive.store.ofEpoch(epoch, 0)]) {
      const kept: Slice[] = []
      for (const slice of slicesOf(archive, chunk))
        for (let k = 0; k < slice.run.count; k++)
          if (admits(slice.run.bodyAt(k), slice.run.topic)) kept.push(cut(slice, k, k + 1))
      if (kept.length === 0) archive.delete(chunk)
      else if (kept.length < chunk.count) archive.rewrite(chunk, chunkOf(kept))
    }
  }
  archive.isScreening = archive.hasChanged
  if (archive.hasChanged) archiver.write()
}

function slicesOf(archive: ScreenHistoryNeeds['archive'], chunk: Chunk): readonly Slice[] {
  try {
    return archive.read(chunk)
  } catch (error) {
    if (error instanceof DamagedChunk) return []
    throw error
  }
}
