/**
 * The file that stores the clock's upper bound on issued timestamps (the ceiling). It is replaced atomically and
 * fsynced before use, so a machine crash leaves the old or the new value. An unreadable file is an error, since
 * restarting from zero could repeat timestamps.
 */
import { existsSync, lstatSync, readFileSync, realpathSync } from 'node:fs'
import { dirname } from 'node:path'
import { crc32 } from 'node:zlib'
import { isTimestamp, type Timestamp } from '@jwp/protocol'
import { makeFolder } from '@jwp/transport'
import { replaceFile } from '@jwp/transport/internal'

export class CeilingFileError extends Error {
  constructor(
    readonly code: 'unreadable' | 'locked',
    message: string,
  ) {
    super(message)
  }
}

export class CeilingFile {
  readonly path: string

  /**
   * A symlink is resolved, so that writes replace its target.
   * @throws CeilingFileError for a dangling symlink, whose disk may merely be unmounted
   */
  constructor(path: string) {
    this.path = path
    makeFolder(dirname(path), 0o700)
    if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() !== true) return
    try {
      this.path = realpathSync(path)
    } catch {
      throw this.#unreadable('it is a dangling symlink')
    }
  }

  get exists(): boolean {
    return existsSync(this.path)
  }

  /**
   * Returns the stored upper bound on timestamps, or 0 if the file does not exist.
   * @throws CeilingFileError if the file is unreadable or invalid
   */
  read(): Timestamp {
    try {
      const text = readFileSync(this.path, 'utf8')
      if (text === '') throw new Error('it is empty')
      const { ceiling, checksum } = JSON.parse(text) as { ceiling?: unknown; checksum?: unknown }
      // Older releases write no checksum.
      if (checksum !== undefined && checksum !== crc32(String(ceiling)))
        throw new Error('it does not match its checksum')
      if (isTimestamp(ceiling)) return ceiling
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 0
      throw this.#unreadable((error as Error).message)
    }
    throw this.#unreadable('it contains no ceiling')
  }

  write(ceiling: Timestamp): Promise<void> {
    return replaceFile(this.path, JSON.stringify({ ceiling, checksum: crc32(String(ceiling)) }))
  }

  #unreadable(why: string): CeilingFileError {
    const advice = 'Restore it, or remove it if no server has ever used this clock'
    return new CeilingFileError('unreadable', `cannot use the clock file ${this.path}: ${why}. ${advice}`)
  }
}
