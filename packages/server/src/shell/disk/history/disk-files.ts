/** The history's files in a folder. */
import { closeSync, constants, openSync, readdirSync, readSync, statSync } from 'node:fs'
import { open, rm, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import type { ByteRange, FileChange, FileWrite, HistoryFiles, Moment } from '@jwp/server/core/internal'
import { flushFolder, loadFileAddon } from '@jwp/transport/internal'
import { measureDisk } from '../disk-space.js'
import { describeTrouble } from '../disk-trouble.js'
import { overwrite } from '../overwrite.js'
import { currentMoment, downtimeBetween } from './downtime.js'
import { Prefetcher } from './prefetcher.js'

const maxOpenFiles = 64

const codeOf = (error: unknown): string => (error as NodeJS.ErrnoException).code ?? ''
/** Other errors, such as a lack of descriptors, say nothing about the data. */
const isLoss = (error: unknown): boolean => ['ENOENT', 'EIO', 'EISDIR'].includes(codeOf(error))

export class DiskFiles implements HistoryFiles {
  freeBytes = Infinity
  diskBytes: number | undefined
  /** Is told when bytes could not be overwritten or removed. That loses nothing, so the write goes on. */
  warn: (info: string) => void = () => undefined
  readonly failedErasures: string[] = []
  /** Descriptors for reading, least recently used first. */
  readonly #open = new Map<string, number>()
  #lastRead: string | undefined
  readonly #prefetcher = new Prefetcher((name) => this.pathOf(name))

  /** @param sync whether writes wait for fsync */
  private constructor(
    readonly folder: string,
    private readonly sync: boolean,
  ) {}

  static async open(folder: string, sync: boolean): Promise<DiskFiles> {
    const files = new DiskFiles(folder, sync)
    await files.measure()
    return files
  }

  get moment(): Moment {
    return currentMoment()
  }

  downtimeSince([unixMs = Infinity, uptimeMs = 0]: Moment): number {
    return downtimeBetween([unixMs, uptimeMs], currentMoment())
  }

  pathOf(name: string): string {
    return join(this.folder, name)
  }

  list(): Map<string, number> {
    const sizeOf = (name: string): number => statSync(this.pathOf(name), { throwIfNoEntry: false })?.size ?? 0
    return new Map(readdirSync(this.folder).map((name) => [name, sizeOf(name)]))
  }

  read(name: string, offset: number, length: number): Uint8Array {
    const { buffer, byteOffset } = Buffer.allocUnsafe(length)
    const bytes = new Uint8Array(buffer, byteOffset, length)
    this.#prefetcher.noteRead(name, offset, length)
    try {
      const read = readSync(this.#descriptor(name), bytes, 0, length, offset)
      return read === length ? bytes : bytes.subarray(0, read)
    } catch (error) {
      if (isLoss(error)) return bytes.subarray(0, 0)
      throw error
    }
  }

  /** Calls must not overlap. @throws a system error */
  async write(write: FileWrite): Promise<void> {
    for (const stage of write) {
      const results = await Promise.allSettled(
        [...new Set(stage.map(({ name }) => name))].map(async (name) => {
          for (const change of stage) if (change.name === name) await this.#change(change)
        }),
      )
      for (const result of results) if (result.status === 'rejected') throw result.reason
      if (this.sync && stage.some((change) => change.does === 'write' && change.offset === 0))
        await flushFolder(this.folder)
    }
    await this.measure()
  }

  /** Makes these files durable. A killed process may have written them without fsync. */
  async flush(names: readonly string[]): Promise<void> {
    for (const name of this.sync ? names : []) {
      const file = await open(this.pathOf(name), 'r+')
      await file.datasync().finally(() => file.close())
    }
  }

  async measure(): Promise<void> {
    const space = await measureDisk(this.folder)
    if (space !== undefined) [this.freeBytes, this.diskBytes] = [space.freeBytes, space.bytes]
  }

  close(): void {
    for (const name of this.#open.keys()) this.#close(name)
  }

  async #change(change: FileChange): Promise<void> {
    const path = this.pathOf(change.name)
    const attempt = (verb: string, work: Promise<void>): Promise<void> =>
      work.catch((error: unknown) => {
        if (codeOf(error) === 'ENOENT') return
        this.failedErasures.push(change.name)
        this.warn(`cannot ${verb} ${path}: ${describeTrouble(error)}`)
      })
    const erase = (ranges: readonly ByteRange[]): Promise<void> =>
      attempt('erase removed messages from', overwrite(path, ranges, this.sync))
    switch (change.does) {
      case 'write':
        // The file may be replacing one that was deleted while it was open.
        if (change.offset === 0) this.#close(change.name)
        return this.#writeAt(path, change.offset, change.bytes)
      case 'erase':
        await erase(change.ranges)
        return change.frees === true
          ? attempt('free the space in', punchHoles(path, change.ranges))
          : undefined
      case 'truncate':
        await erase([[change.length, Infinity]])
        return attempt('truncate', truncate(path, change.length))
      case 'remove':
        this.#close(change.name)
        return attempt('remove', rm(path))
    }
  }

  async #writeAt(path: string, offset: number, bytes: Uint8Array): Promise<void> {
    const file = await open(path, constants.O_WRONLY | constants.O_CREAT, 0o600)
    try {
      // A write that fills the disk is short, and only the next one fails.
      for (let at = 0; at < bytes.length;)
        at += (await file.write(bytes, at, bytes.length - at, offset + at)).bytesWritten
      if (this.sync) await file.datasync()
    } finally {
      await file.close()
    }
  }

  #descriptor(name: string): number {
    const known = this.#open.get(name)
    if (known !== undefined && name === this.#lastRead) return known
    this.#lastRead = name
    const descriptor = known ?? this.#openForReading(name)
    this.#open.delete(name)
    this.#open.set(name, descriptor)
    if (this.#open.size > maxOpenFiles) this.#close(this.#open.keys().next().value!)
    return descriptor
  }

  #openForReading(name: string): number {
    try {
      return openSync(this.pathOf(name), 'r')
    } catch (error) {
      if (!['EMFILE', 'ENFILE'].includes(codeOf(error))) throw error
      this.close()
      return openSync(this.pathOf(name), 'r')
    }
  }

  #close(name: string): void {
    const descriptor = this.#open.get(name)
    if (descriptor !== undefined) closeSync(descriptor)
    this.#open.delete(name)
  }
}

/** Frees the blocks of these ranges, which needs no free space. Does nothing on a file system without sparse files. */
async function punchHoles(path: string, ranges: readonly ByteRange[]): Promise<void> {
  const addon = loadFileAddon()
  const file = await open(path, 'r+')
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
