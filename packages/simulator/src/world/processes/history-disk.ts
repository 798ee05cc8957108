/** The history's files on a simulated disk. A crash tears a write, files get damaged, and others take the space. */
import type { Random } from '@jwp/protocol'
import { MemoryFiles, type FileChange, type FileWrite } from '@jwp/server/core/internal'

/** Segments are tiny, so that short runs seal, compact and drop some. */
const segmentBytes = 8_192
/** Damage hits a file in blocks of this size. */
const blockBytes = 256

export class HistoryDisk extends MemoryFiles {
  /** For each bit that `damage` has flipped: the bytes around it afterwards, and its byte's offset among them. */
  readonly flips: { readonly around: Uint8Array; readonly offset: number }[] = []
  readonly alteredFiles = new Set<string>()

  constructor() {
    super(false, segmentBytes)
  }

  /** Makes the changes of a write that a crash ends: all those of some stages, and any parts of the next stage. */
  tear(write: FileWrite, random: Random): void {
    const done = random.below(write.length + 1)
    this.write(write.slice(0, done))
    const stopped = new Set<string>()
    for (const change of write[done] ?? []) {
      if (stopped.has(change.name)) continue
      if (random.chance(0.5)) this.change(change)
      else {
        stopped.add(change.name)
        for (const part of partOf(change, random)) this.change(part)
      }
    }
  }

  /** Flips a bit in each block with this probability. One copy of the manifest is spared. */
  damage(random: Random, share: number): void {
    for (const name of this.list().keys()) {
      const bytes = this.contentOf(name)
      for (let at = 0; at < bytes.length && !name.endsWith('-b'); at += blockBytes) {
        if (!random.chance(share)) continue
        const hit = at + random.below(Math.min(blockBytes, bytes.length - at))
        bytes[hit]! ^= 1
        const from = Math.max(0, hit - blockBytes)
        this.flips.push({
          around: Uint8Array.from(bytes.subarray(from, hit + blockBytes)),
          offset: hit - from,
        })
      }
    }
  }

  /** Removes or truncates each file with this probability. One copy of the manifest is spared. */
  lose(random: Random, share: number): void {
    for (const [name, length] of this.list()) {
      if (name.endsWith('-b') || !random.chance(share)) continue
      this.change(
        random.chance(0.5)
          ? { does: 'remove', name }
          : { does: 'truncate', name, length: random.below(length) },
      )
      this.alteredFiles.add(name)
    }
  }
}

function partOf(change: FileChange, random: Random): FileChange[] {
  const { name } = change
  if (change.does === 'write')
    return [{ ...change, bytes: change.bytes.subarray(0, random.below(change.bytes.length)) }]
  if (change.does === 'erase') return [{ ...change, ranges: change.ranges.filter(() => random.chance(0.5)) }]
  return change.does === 'truncate' ? [{ does: 'erase', name, ranges: [[change.length, Infinity]] }] : []
}
