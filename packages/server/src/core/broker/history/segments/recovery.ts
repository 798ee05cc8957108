/** Turns segments into rows of the manifest, and the manifest's commits back into segments and totals. */
import { Bits } from './bits.js'
import type { Commit, SegmentRow, TopicRecord } from './manifest.js'
import { reliabilityOf } from './record.js'
import { rebuildIndex, recount } from './repair.js'
import { Segment } from './segment.js'
import type { Segments } from './segments.js'
import { stretchOf } from './series.js'

const fields = ['length', 'count', 'liveLength', 'liveCount', 'indexLength'] as const
const sources = [undefined, 'log', 'elsewhere'] as const
const noBytes = new Uint8Array(0)

/** @param died undefined for a checkpoint */
export const rowOf = (segment: Segment, died?: readonly number[]): SegmentRow => ({
  numbers: [
    segment.id,
    sources.indexOf(segment.source),
    Number(segment.isDirty),
    ...fields.map((it) => segment[it]),
  ],
  died: died ?? [],
  dead: died === undefined ? segment.dead.bytes : noBytes,
})

function applyRow(segments: Segments, { numbers, died, dead }: SegmentRow): void {
  const [id = 0, source = 0, isDirty, ...values] = numbers
  const segment = segments.byId.get(id) ?? new Segment(id, segments)
  segments.byId.set(id, segment)
  segment.source = sources[source]
  segment.isDirty = isDirty === 1
  fields.forEach((field, k) => (segment[field] = values[k] ?? 0))
  if (dead.length > 0) segment.dead = new Bits(dead)
  for (let k = 0; k < died.length; k += 2) segment.dead.add(died[k]!, died[k]! + died[k + 1]!)
}

/**
 * Restores the segments and the topics. A commit has no record of a topic that has only gained messages, so the records
 * that were appended since the checkpoint are read and counted again.
 * @param load gives the topics their stored records
 */
export function recover(
  segments: Segments,
  commits: readonly Commit[],
  load: (records: Iterable<readonly [string, TopicRecord]>) => void,
): void {
  const records = new Map<string, TopicRecord>()
  /** By topic, the number of the last commit with its record. */
  const recordedIn = new Map<string, number>()
  commits.forEach(({ segments: rows, extents, dropped, topics }, k) => {
    for (const row of rows) applyRow(segments, row)
    for (const extent of extents) segments.extents.add(extent)
    for (const id of dropped) segments.byId.delete(id)
    if (dropped.length > 0) segments.extents.removeWhere(({ segment }) => dropped.includes(segment))
    for (const id of dropped) segments.nextId = Math.max(segments.nextId, id + 1)
    for (const [topic, record] of topics) {
      if (k > 0) recordedIn.set(topic, k)
      if (record === undefined) records.delete(topic)
      else records.set(topic, record)
    }
  })
  load(records)
  let isComplete = true
  commits.forEach(({ appended }, k) => {
    for (const page of appended) {
      const segment = segments.byId.get(page.segment)
      if (segment === undefined) continue
      const [, found] = segment.readPage(page)
      isComplete &&= segment.missingIn(page, found).length === 0
      for (const record of found)
        if ((recordedIn.get(record.topic) ?? 0) < k)
          segments.totals.added(record.topic, stretchOf(record), reliabilityOf(record))
    }
  })
  for (const segment of segments.byId.values()) {
    segments.nextId = Math.max(segments.nextId, segment.id + 1)
    if (segment.isDirty) segment.unerased = segment.dead.copy()
    if (segment.indexLength > 0) segment.openIndex = undefined
    else if (!rebuildIndex(segments, segment)) isComplete = false
  }
  if (!isComplete) recount(segments)
}
