/**
 * How much the archive may hold on a disk that is running out of space. Other programs fill disks briefly, so a shortage
 * first only limits growth. The archive shrinks when the shortage lasts, and only if that can end it.
 */
import type { ArchiveParts } from '../archive-parts.js'

const mebibyte = 1_048_576
/** By default, the history leaves this share of the disk free, up to `maxFloorBytes`. */
const floorShare = 1 / 10
const maxFloorBytes = 512 * mebibyte
/** Enough disk space for a checkpoint of the log, a write of the archive and a step of its compaction. */
const minReserveBytes = 16 * mebibyte
/** The log's file takes up to this multiple of the log's size. */
const logFileFactor = 2
/** The few entries that an idle server logs must not evict history during a brief shortage. */
const idleWriteBytes = 65_536
const lastsMs = 60_000
/**
 * The share of the remaining free disk space that the history may still grow into, during a brief shortage or when free
 * space is below the default of `--history-min-free`.
 */
const slackShare = 1 / 8
const warnEveryMs = 600_000

/** A limit for the archive's size, while free space is below some level. */
class Ceiling {
  bytes = Infinity
  #sinceMs = 0

  /**
   * Sets the size limit to `atFirst` when disk space becomes short, and lifts it when the shortage ends.
   * @returns whether the shortage has lasted for `lastsMs`. The timer then restarts, so that the disk is measured again
   * before the archive shrinks further.
   */
  look(isShort: boolean, atFirst: number, nowMs: number): boolean {
    const isNew = this.bytes === Infinity
    if (!isShort) this.bytes = Infinity
    else if (isNew) this.bytes = atFirst
    const hasLasted = isShort && !isNew && nowMs - this.#sinceMs >= lastsMs
    if (isNew || hasLasted) this.#sinceMs = nowMs
    return hasLasted
  }
}

export class DiskFloor {
  /**
   * Limits history that no subscriber is waiting for, while free disk space is below the configured minimum
   * (`floorBytes`).
   */
  readonly plain = new Ceiling()
  /**
   * Limits all history, including undelivered messages, while the disk is almost full (free space below
   * `reserveBytes`).
   */
  readonly all = new Ceiling()
  #wasAbove = false
  #lastUsed = Infinity
  /** The largest size of the log so far. Its file does not shrink. */
  #logPeakBytes: number | undefined
  /** The log's `appendedBytes` when the shortage began, or when the archive last shrank to make space for appends. */
  #appendedBefore: number | undefined
  #warned = { level: 0, atMs: 0 }

  constructor(
    private readonly needs: Pick<ArchiveParts, 'archive' | 'log' | 'options' | 'outbox' | 'time'>,
  ) {}

  get floorBytes(): number {
    return this.needs.options.limits.historyMinFreeBytes ?? this.#defaultFloor
  }

  /** Below this much free space, the disk is about to be full. */
  get reserveBytes(): number {
    const { floorBytes } = this
    return Math.max(
      Math.min(floorBytes / 2, this.#defaultFloor / 8),
      Math.min(0.75 * floorBytes, minReserveBytes),
    )
  }

  get #defaultFloor(): number {
    const { diskBytes = Infinity } = this.needs.archive.store
    return Math.min(maxFloorBytes, Math.floor(diskBytes * floorShare))
  }

  /**
   * Updates the archive's size limits from the disk's free space.
   * @param used the archive's size
   * @param plainBytes the size of the part that no subscriber is waiting for
   * @param incomingBytes the size of the log entries that are about to be archived
   */
  look(used: number, plainBytes: () => number, incomingBytes: () => number): void {
    const { archive, options, time } = this.needs
    const { spareBytes: free } = archive.store
    const [belowFloor, belowReserve] = [this.floorBytes - free, this.reserveBytes - free]
    const slack = free * slackShare
    const least = options.limits.historyMinFreeBytes === undefined ? slack : 0
    this.#wasAbove ||= belowFloor <= 0
    const atFirst = Math.max(least, used + (this.#wasAbove ? slack : 0))
    if (this.plain.look(belowFloor > 0, atFirst, time.nowMs) && plainBytes() >= belowFloor)
      this.plain.bytes = Math.max(least, used - belowFloor)
    // If the last write grew the archive while the disk was almost full, give that space back at once.
    const beforeWrite = Math.max(used - belowReserve, Math.min(used, this.#lastUsed))
    this.#lastUsed = used
    if (this.all.look(belowReserve > 0, beforeWrite, time.nowMs) && used >= belowReserve)
      this.all.bytes = used - belowReserve
    this.#yieldToLog(used, belowReserve)
    this.#freeWorkingSpace(used, incomingBytes)
    this.#warn([this.floorBytes + belowFloor, belowFloor, belowReserve].filter((bytes) => bytes > 0).length)
  }

  /**
   * Lowers the archive's size limit at once if the log grows on a nearly full disk. Unlike a shortage that another
   * program causes, this one will not pass by itself.
   */
  #yieldToLog(used: number, belowReserve: number): void {
    const { log } = this.needs
    const growth = Math.max(0, log.bytes - (this.#logPeakBytes ??= log.bytes))
    this.#logPeakBytes += growth
    const ceiling = Math.max(0, used - belowReserve, this.all.bytes - logFileFactor * growth)
    this.all.bytes = Math.min(this.all.bytes, ceiling)
  }

  /**
   * Lowers the archive's size limit at once if a server that is writing has too little free disk space. Writes need
   * extra space even if the log does not grow: the journal is a sparse file, a checkpoint copies on write, and the
   * archive evicts only after it has written.
   */
  #freeWorkingSpace(used: number, incomingBytes: () => number): void {
    const { archive, log } = this.needs
    const shortfall = Math.min(this.reserveBytes, minReserveBytes) - archive.store.spareBytes
    if (shortfall <= 0) {
      this.#appendedBefore = undefined
      return
    }
    this.#appendedBefore ??= log.appendedBytes
    if (log.appendedBytes - this.#appendedBefore + incomingBytes() < idleWriteBytes) return
    this.#appendedBefore = log.appendedBytes
    this.all.bytes = Math.min(this.all.bytes, Math.max(0, used - shortfall))
  }

  #warn(level: number): void {
    const { archive, outbox, time } = this.needs
    if (level === 0 || (level <= this.#warned.level && time.nowMs < this.#warned.atMs + warnEveryMs)) return
    this.#warned = { level, atMs: time.nowMs }
    const floor = `--history-min-free (${inMebibytes(this.floorBytes)})`
    const state = [
      `the history stops growing at ${floor}`,
      `below ${floor}, new history replaces the oldest`,
      'it is nearly full, so backlogs, MQTT sessions and groups can lose messages',
    ][level - 1]!
    const info = `the data folder's disk has ${inMebibytes(archive.store.spareBytes)} free: ${state}`
    outbox.report({ event: 'warning', info })
  }
}

const inMebibytes = (bytes: number): string => `${Number((bytes / mebibyte).toFixed(1))} MiB`
