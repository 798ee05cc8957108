/**
 * Passes long buffers to a socket in slices, as fast as it sends them. TLS and WebSocket copy what they are given, so a
 * firmware image that waits for 500 slow devices would otherwise be in memory 500 times.
 */
import type { Socket } from 'node:net'
import type { LineFraming } from './line-framing.js'

export const sliceBytes = 65_536

export class SlicedOutput {
  waitingBytes = 0
  readonly #waiting: Uint8Array[] = []

  constructor(
    private readonly socket: Pick<Socket, 'writableNeedDrain' | 'write'>,
    private readonly framing: Pick<LineFraming, 'wrap'> | undefined,
  ) {}

  write(bytes: Uint8Array): void {
    this.#waiting.push(bytes)
    this.waitingBytes += bytes.length
    this.flush()
  }

  /** Call when the socket has drained. @param isLast write everything, because the socket is about to end */
  flush(isLast = false): void {
    const waiting = this.#waiting
    let done = 0
    while (done < waiting.length && (isLast || !this.socket.writableNeedDrain)) {
      const slice = waiting[done]!.subarray(0, sliceBytes)
      if (slice.length === waiting[done]!.length) done++
      else waiting[done] = waiting[done]!.subarray(sliceBytes)
      this.waitingBytes -= slice.length
      this.socket.write(this.framing?.wrap(slice) ?? slice)
    }
    waiting.splice(0, done)
  }
}
