/**
 * The segment files, which hold the history's messages. The history index records how many bytes of each are committed.
 */
import { closeSync, constants, openSync, readdirSync, readSync } from 'node:fs'
import { open, rm, stat, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { flushFolder, loadFileAddon } from '@jwp/transport/internal'
import { overwrite, type ByteRange } from '../overwrite.js'
import { Prefetcher } from './prefetcher.js'
import type { Location } from './rows.js'

const maxOpenFiles = 32
const readAheadBytes = 131_072

const codeOf = (error: unknown): string => (error as NodeJS.ErrnoException).code ?? ''
/** Other errors, such as a lack of descriptors, say nothing about the data. */
const isLoss = (error: unknown): boolean => ['ENOENT', 'EIO', 'EISDIR'].includes(codeOf(error))

export const segmentsIn = (folder: string): number[] =>
  readdirSync(folder)
    .filter((name) => /^\d{10}\.segment$/.test(name))
    .map((name) => Number.parseInt(name, 10))

export class SegmentFiles {
  readonly #folder: string
  readonly #sync: boolean
  /** Descriptors for reading, least recently used first. */
  readonly #open = new Map<number, number>()
  /**
   * The position at which the last read ended, with any bytes that were read ahead from there for a sequential reader.
   */
  #ahead: (Location & { readonly bytes: Uint8Array }) | undefined
  readonly #prefetcher = new Prefetcher((segment) => this.pathOf(segment))

  constructor(folder: string, sync: boolean) {
    this.#folder = folder
    this.#sync = sync
  }

  pathOf(segment: number): string {
    return join(this.#folder, `${String(segment).padStart(10, '0')}.segment`)
  }

  /** The segment file's length in bytes, or 0 if it is missing. */
  async lengthOf(segment: number): Promise<number> {
    try {
      return (await stat(this.pathOf(segment))).size
    } catch (error) {
      if (isLoss(error)) return 0
      throw error
    }
  }

  /** Reads bytes from a segment. Returns undefined if they are missing or unreadable. */
  readSync({ segment, offset }: Location, length: number): Uint8Array | undefined {
    const ahead = this.#ahead
    const isSequential = ahead?.segment === segment && ahead.offset === offset
    let bytes = isSequential ? ahead.bytes : undefined
    if (bytes !== undefined && bytes.length < length)
      bytes = this.#readUpTo(segment, offset, length + readAheadBytes)
    bytes ??= this.#readUpTo(segment, offset, length)
    this.#prefetcher.noteRead({ segment, offset }, length)
    if (bytes === undefined || bytes.length < length) return undefined
    this.#ahead = { segment, offset: offset + length, bytes: bytes.subarray(length) }
    return bytes.subarray(0, length)
  }

  #readUpTo(segment: number, offset: number, length: number): Uint8Array | undefined {
    const { buffer } = Buffer.allocUnsafeSlow(length)
    try {
      const bytes = new Uint8Array(buffer)
      return bytes.subarray(0, readSync(this.#descriptor(segment), bytes, 0, length, offset))
    } catch (error) {
      if (isLoss(error)) return undefined
      throw error
    }
  }

  /** Reads bytes from a segment, with zeros in place of any that are missing or unreadable. */
  async read({ segment, offset }: Location, length: number): Promise<Buffer> {
    const content = Buffer.alloc(length)
    try {
      const file = await open(this.pathOf(segment))
      await file.read(content, 0, length, offset).finally(() => file.close())
    } catch (error) {
      if (!isLoss(error)) throw error
    }
    return content
  }

  async append({ segment, offset }: Location, contents: readonly Uint8Array[]): Promise<void> {
    const file = await open(this.pathOf(segment), constants.O_WRONLY | constants.O_CREAT, 0o600)
    try {
      const { bytesWritten } = await file.writev(contents, offset)
      // A write that fills the disk is short, and only the next one fails.
      if (bytesWritten < contents.reduce((sum, { length }) => sum + length, 0)) {
        const bytes = Buffer.concat(contents)
        for (let at = bytesWritten; at < bytes.length;)
          at += (await file.write(bytes, at, bytes.length - at, offset + at)).bytesWritten
      }
      if (this.#sync) await file.datasync()
    } finally {
      await file.close()
      this.#ahead = undefined
    }
    if (offset === 0 && this.#sync) await flushFolder(this.#folder)
  }

  async erase(segment: number, ranges: readonly ByteRange[]): Promise<void> {
    if ((await this.lengthOf(segment)) > 0) await overwrite(this.pathOf(segment), ranges, this.#sync)
  }

  /** Frees the blocks of these ranges, which needs no free space. Does nothing on a file system without sparse files. */
  async punchHoles(segment: number, ranges: readonly ByteRange[]): Promise<void> {
    if ((await this.lengthOf(segment)) === 0) return
    const addon = loadFileAddon()
    const file = await open(this.pathOf(segment), 'r+')
    try {
      await addon.sparse(file.fd)
      for (const [from, to] of ranges) if (from < to) await addon.trim(file.fd, from, to - from)
    } catch (error) {
      // Node reports the "invalid function" of Windows as EISDIR.
      if (!['ENOTSUP', 'ENOSYS', 'EISDIR', 'ENOSPC'].includes(codeOf(error))) throw error
    } finally {
      await file.close()
    }
  }

  /**
   * Truncates the file, or deletes it if `length` is 0. A failure only wastes space until the next start, which tries
   * again.
   */
  async truncate(segment: number, length: number): Promise<void> {
    const path = this.pathOf(segment)
    if (length === 0) this.#close(segment)
    await (length === 0 ? rm(path, { force: true }) : truncate(path, length)).catch(() => undefined)
    this.#ahead = undefined
  }

  close(): void {
    for (const segment of this.#open.keys()) this.#close(segment)
  }

  #descriptor(segment: number): number {
    const descriptor = this.#open.get(segment) ?? this.#openForReading(segment)
    this.#open.delete(segment)
    this.#open.set(segment, descriptor)
    if (this.#open.size > maxOpenFiles) this.#close(this.#open.keys().next().value!)
    return descriptor
  }

  #openForReading(segment: number): number {
    try {
      return openSync(this.pathOf(segment), 'r')
    } catch (error) {
      if (!['EMFILE', 'ENFILE'].includes(codeOf(error))) throw error
      this.close()
      return openSync(this.pathOf(segment), 'r')
    }
  }

  #close(segment: number): void {
    const descriptor = this.#open.get(segment)
    if (descriptor !== undefined) closeSync(descriptor)
    this.#open.delete(segment)
  }
}
