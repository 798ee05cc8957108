/** The history store of a simulated disk. Its chunks can be damaged, and other programs can take its space. */
import type { Random } from '@jwp/protocol'
import { MemoryHistoryStore, type Chunk, type HistoryWrite } from '@jwp/server/core'

export class HistoryDisk extends MemoryHistoryStore {
  override spareBytes = Infinity
  readonly #damaged = new Set<Chunk>()

  override read(chunk: Chunk): Uint8Array | 'damaged' | 'removed' {
    return this.#damaged.has(chunk) ? 'damaged' : super.read(chunk)
  }

  /** The state passes through JSON, as on a real disk. */
  override write(write: HistoryWrite): void {
    for (const [chunk] of write.add) this.#damaged.delete(chunk)
    super.write({ ...write, state: JSON.parse(JSON.stringify(write.state)) })
  }

  /** Damages each chunk with this probability. @returns the damaged chunks */
  damage(random: Random, share: number): Chunk[] {
    const chunks = [...this.topics()].flatMap(([topic]) => [...this.ofTopic(topic, 0)])
    const hit = chunks.filter(() => random.chance(share))
    for (const chunk of hit) this.#damaged.add(chunk)
    return hit
  }
}
