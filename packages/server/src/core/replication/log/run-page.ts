/**
 * Short runs of messages in columns. As an object, such a run and the frame that it keeps alive take more memory than
 * its messages, and the garbage collector copies them twice.
 */
import { LogRun, type Epoch, type PublisherId } from '@jwp/protocol'

const pageBytes = 16_384
const pageEntries = 256

export const isShort = (run: LogRun): boolean =>
  run.kind === 'activity' && run.retain === undefined && run.count <= 8 && run.byteLength <= 2_048

export class RunPage {
  readonly #bytes = new Uint8Array(pageBytes)
  readonly #ends = new Uint32Array(pageEntries)
  /** Three of each per run: its first entry in the page, number and timestamp; its publisher, epoch and topic. */
  readonly #numbers: number[] = []
  readonly #names: (string | undefined)[] = []
  #entries = 0

  hasRoomFor({ count, byteLength }: LogRun): boolean {
    return this.#entries + count <= pageEntries && this.#startOf(this.#entries) + byteLength <= pageBytes
  }

  /** Copies the run. @returns its place */
  add(run: LogRun): number {
    const start = this.#startOf(this.#entries)
    this.#bytes.set(run.bodies, start)
    this.#names.push(run.publisher, run.epoch, run.topic)
    this.#numbers.push(this.#entries, run.firstN, run.firstTimestamp)
    for (let k = 0; k < run.count; k++) this.#ends[this.#entries++] = start + run.ends[k]! - run.start
    return this.#numbers.length - 3
  }

  at(place: number): LogRun {
    const from = this.#numbers[place]!
    return new LogRun(
      this.#names[place] as PublisherId,
      'activity',
      this.#numbers[place + 1]!,
      this.#bytes,
      this.#startOf(from),
      this.#ends.subarray(from, this.#numbers[place + 3] ?? this.#entries),
      this.#names[place + 1] as Epoch,
      this.#numbers[place + 2]!,
      this.#names[place + 2],
    )
  }

  #startOf(entry: number): number {
    return entry === 0 ? 0 : this.#ends[entry - 1]!
  }
}
