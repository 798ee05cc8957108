/**
 * When this server joins a cluster whose log shares no history with its own, removes the archived messages that the
 * cluster forbids, before other servers copy them.
 */
import type { Archiver } from '../history/archiver.js'
import { partWhere } from '../history/segments/series.js'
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
  for (const topic of [...archive.topics.all.keys()])
    for (const series of archive.seriesOf(topic)) {
      if (own.has(series.extent.epoch)) continue
      const admitted = new Set<number>()
      for (const { run, index } of archive.read(series))
        for (let k = 0; k < run.count; k++) if (admits(run.bodyAt(k), run.topic)) admitted.add(index + k)
      const rejected = partWhere(series, (index) => !admitted.has(index))
      if (rejected !== undefined) archive.remove(rejected)
    }
  archive.isScreening = archive.hasChanged
  if (!archive.isScreening) return
  archive.store.eraseSoon()
  archiver.write()
}
