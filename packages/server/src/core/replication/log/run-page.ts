/**
 * Consecutive runs, with the short ones in columns. As an object, such a run and the frame that it keeps alive take more
 * memory than its messages, and the garbage collector copies them twice.
 */
import { LogRun, type Epoch, type LogIndex, type PublisherId } from '@jwp/protocol'

export const isShort = (run: LogRun): boolean =>
  run.kind === 'activity' && run.retain === undefined && run.count <= 8 && run.byteLength <= 2_048

export class RunPage {
  readonly #epoch: Epoch
  readonly #bytes: Uint8Array
  readonly #ends: Uint32Array
  /** Two per run, and two for the end: its offsets from the first index, and in `#ends`. */
  readonly #offsets: Uint32Array
  /** Two of each per run: its first number and timestamp; its publisher and topic. */
  readonly #numbers: Float64Array
  readonly #names: (string | undefined)[]
  /** By place: the runs that are not in the columns, and those that `at` was told to keep. */
  #objects: (LogRun | undefined)[] | undefined
  /** The place of the last lookup. */
  #near = 0

  /** Copies the short runs. @param first the index of the first entry */
  constructor(
    private readonly first: LogIndex,
    runs: readonly LogRun[],
  ) {
    const { length } = runs
    const epoch = (this.#epoch = runs[0]!.epoch)
    const fits = (run: LogRun): boolean => isShort(run) && run.epoch === epoch
    let [entries, bytes, offset] = [0, 0, 0]
    for (const run of runs) {
      if (!fits(run)) continue
      entries += run.count
      bytes += run.byteLength
    }
    const endsAt = 24 * length + 8
    const memory = new ArrayBuffer(endsAt + 4 * entries + bytes)
    this.#numbers = new Float64Array(memory, 0, 2 * length)
    this.#offsets = new Uint32Array(memory, 16 * length, 2 * length + 2)
    this.#ends = new Uint32Array(memory, endsAt, entries)
    this.#bytes = new Uint8Array(memory, endsAt + 4 * entries)
    this.#names = new Array<string | undefined>(2 * length)
    entries = bytes = 0
    for (let place = 0; place < length; place++) {
      const run = runs[place]!
      if (fits(run)) {
        this.#numbers[2 * place] = run.firstN
        this.#numbers[2 * place + 1] = run.firstTimestamp
        this.#names[2 * place] = run.publisher
        this.#names[2 * place + 1] = run.topic
        for (let k = 0; k < run.count; k++) this.#ends[entries++] = bytes + run.ends[k]! - run.start
        bytes += run.byteLength
      } else this.#keep(place, run)
      this.#offsets[2 * place + 2] = offset += run.count
      this.#offsets[2 * place + 3] = entries
    }
    copyBodies(runs.filter(fits), this.#bytes)
  }

  /** The place of the run that contains this index. */
  placeOf(index: LogIndex): number {
    let [low, high] = [0, this.#names.length / 2 - 1]
    if (this.firstAt(this.#near) <= index) low = this.#near
    if (low + 1 < high && index < this.firstAt(low + 2)) high = low + 1
    while (low < high) {
      const middle = (low + high + 1) >>> 1
      if (this.firstAt(middle) <= index) low = middle
      else high = middle - 1
    }
    return (this.#near = low)
  }

  firstAt(place: number): LogIndex {
    return this.first + this.#offsets[2 * place]!
  }

  /** @param isKept it will soon be asked for again */
  at(place: number, isKept: boolean): LogRun {
    const known = this.#objects?.[place]
    if (known !== undefined) return known
    const from = this.#offsets[2 * place + 1]!
    const run = new LogRun(
      this.#names[2 * place] as PublisherId,
      'activity',
      this.#numbers[2 * place]!,
      this.#bytes,
      from === 0 ? 0 : this.#ends[from - 1]!,
      this.#ends.subarray(from, this.#offsets[2 * place + 3]),
      this.#epoch,
      this.#numbers[2 * place + 1]!,
      this.#names[2 * place + 1],
    )
    if (isKept) this.#keep(place, run)
    return run
  }

  /** The run that ends here has left the log, and is not asked for again. */
  release(index: LogIndex): void {
    const place = this.placeOf(index)
    if (this.#objects !== undefined && this.firstAt(place + 1) === index + 1) this.#objects[place] = undefined
  }

  #keep(place: number, run: LogRun): void {
    ;(this.#objects ??= new Array<LogRun | undefined>(this.#names.length / 2))[place] = run
  }
}

/** Neighbours in one frame are copied at once. */
function copyBodies(runs: readonly LogRun[], target: Uint8Array): void {
  for (let [k, at] = [0, 0]; k < runs.length;) {
    const { bytes, start } = runs[k]!
    let end = start
    for (; runs[k]?.bytes === bytes && runs[k]!.start === end; k++) end += runs[k]!.byteLength
    target.set(bytes.subarray(start, end), at)
    at += end - start
  }
}
