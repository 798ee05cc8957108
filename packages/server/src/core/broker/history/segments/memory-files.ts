/** The history's files in memory: for a server without `--data`, and as the simulator's disk. */
import { pooledBytes } from '@jwp/protocol/internal'
import { ByteWriter } from './bytes.js'
import type { FileChange, FileWrite, HistoryFiles, Moment } from './files.js'

export class MemoryFiles implements HistoryFiles {
  freeBytes = Infinity
  readonly moment: Moment = []
  readonly #files = new Map<string, ByteWriter>()
  /** The files whose buffers may be larger than their contents. */
  readonly #loose = new Set<string>()

  constructor(
    readonly isVolatile = false,
    readonly segmentBytes: number | undefined = undefined,
  ) {}

  list(): Map<string, number> {
    return new Map(Array.from(this.#files, ([name, { length }]) => [name, length]))
  }

  /** A view of the file's bytes, which later changes may alter. */
  contentOf(name: string): Uint8Array {
    return this.#files.get(name)?.written ?? new Uint8Array(0)
  }

  read(name: string, offset: number, length: number): Uint8Array {
    const part = this.contentOf(name).subarray(offset, offset + length)
    const copy = pooledBytes(part.length)
    copy.set(part)
    return copy
  }

  pathOf(name: string): string {
    return name
  }

  downtimeSince(): number {
    return 0
  }

  write(write: FileWrite): void {
    for (const change of write.flat()) this.change(change)
  }

  change(change: FileChange): void {
    const { name } = change
    const file = this.#files.get(name)
    if (change.does === 'write') {
      const target = file ?? this.#create(name)
      const start = target.skip(Math.max(0, change.offset + change.bytes.length - target.length))
      target.bytes.fill(0, start, change.offset).set(change.bytes, change.offset)
    } else if (file === undefined) return
    else if (change.does === 'erase') for (const [from, to] of change.ranges) file.written.fill(0, from, to)
    else if (change.does === 'truncate') file.length = Math.min(file.length, change.length)
    else this.#files.delete(name)
    this.#loose.add(name)
  }

  /** A new file usually means that another is complete, so this also releases the spare capacity of the others. */
  #create(name: string): ByteWriter {
    for (const other of this.#loose) {
      const file = this.#files.get(other)
      if (file === undefined || file.length > 0.97 * file.bytes.length) continue
      const tight = new ByteWriter(file.length)
      tight.raw(file.written)
      this.#files.set(other, tight)
    }
    this.#loose.clear()
    return this.#files.set(name, new ByteWriter(0)).get(name)!
  }
}
