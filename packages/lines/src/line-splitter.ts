/**
 * Splits bytes into lines. A line ends with LF, CRLF, a lone CR or the end of the connection. Empty lines are skipped.
 * A line over the limit is refused before all of it is buffered.
 */
import { maxPlaceBytes } from '@jwp/protocol'

export interface Splitter {
  /**
   * Returns the lines that this chunk completes, without terminators or length prefixes, as views into the chunk where
   * possible.
   */
  push(chunk: Buffer): Buffer[]
  /** Returns the unterminated last line, if any, at the end of the connection. */
  end(): Buffer[]
  /** An error message for the peer. Once it is set, all further input is discarded. */
  readonly flaw: string | undefined
  /** How much of an incomplete line has arrived. */
  readonly partialBytes?: number
}

const lineFeed = 0x0a
const carriageReturn = 0x0d
/**
 * How many bytes to keep from the end of an over-long line: enough to read a delivered message's log position, which
 * comes last.
 */
const endBytes = maxPlaceBytes
/** Prefixed to the tail of an over-long line, so that it is never valid JSON. */
const truncationMark = Buffer.of(0)
/** Whether this is only the tail of an over-long line. */
export const isCut = (line: Buffer): boolean => line[0] === truncationMark[0]
/** Pieces are merged at this count, so that byte-by-byte input does not cost a buffer object per byte. */
const maxPieces = 256

export class LineSplitter implements Splitter {
  readonly #maxLineBytes: number
  readonly #passesLongLines: boolean
  #isTooLong = false
  /** Pieces of the line that has not ended yet. */
  #pieces: Buffer[] = []
  #pieceBytes = 0
  #error: string | undefined

  /** @param passesLongLines return the tail of an over-long line, prefixed with NUL, and continue after it */
  constructor(maxLineBytes: number, passesLongLines = false) {
    this.#maxLineBytes = maxLineBytes
    this.#passesLongLines = passesLongLines
  }

  get flaw(): string | undefined {
    return this.#error
  }

  get partialBytes(): number {
    return this.#pieceBytes
  }

  /** Whether the next byte begins a line. */
  get isBetweenLines(): boolean {
    return this.#pieces.length === 0 && !this.#isTooLong && this.#error === undefined
  }

  push(chunk: Buffer): Buffer[] {
    const lines: Buffer[] = []
    let start = 0
    // Track the next CR and the next LF separately. Most chunks have no CR, and so are searched for it only once.
    let nextReturn = chunk.indexOf(carriageReturn)
    let nextFeed = chunk.indexOf(lineFeed)
    while ((nextFeed !== -1 || nextReturn !== -1) && this.#error === undefined) {
      const end = nextReturn === -1 || (nextFeed !== -1 && nextFeed < nextReturn) ? nextFeed : nextReturn
      // Skip empty lines, including the one between the CR and the LF of a CRLF.
      if (end > start || this.#pieces.length > 0) this.#complete(chunk.subarray(start, end), lines)
      start = end + 1
      if (end === nextReturn) nextReturn = chunk.indexOf(carriageReturn, start)
      else nextFeed = chunk.indexOf(lineFeed, start)
    }
    if (start < chunk.length && this.#fits(chunk.length - start)) this.#keep(chunk.subarray(start))
    return lines
  }

  end(): Buffer[] {
    const lines: Buffer[] = []
    if (this.#pieces.length > 0) this.#complete(Buffer.alloc(0), lines)
    return lines
  }

  #complete(rest: Buffer, lines: Buffer[]): void {
    if (!this.#fits(rest.length)) return
    if (this.#isTooLong) {
      this.#keep(rest)
      lines.push(Buffer.concat([truncationMark, ...this.#pieces]))
      this.#isTooLong = false
      this.#pieces = []
      this.#pieceBytes = 0
      return
    }
    if (this.#pieces.length === 0) {
      lines.push(rest)
      return
    }
    this.#keep(rest)
    lines.push(Buffer.concat(this.#pieces))
    this.#pieces = []
    this.#pieceBytes = 0
  }

  #keep(piece: Buffer): void {
    this.#pieces.push(piece)
    this.#pieceBytes += piece.length
    // Copy the tail, so that the rest of the over-long line can be freed.
    if (this.#isTooLong) this.#pieces = [Buffer.from(Buffer.concat(this.#pieces).subarray(-endBytes))]
    if (this.#pieces.length >= maxPieces) this.#pieces = [Buffer.concat(this.#pieces)]
  }

  #fits(moreBytes: number): boolean {
    if (this.#isTooLong) return true
    if (this.#error === undefined && this.#pieceBytes + moreBytes > this.#maxLineBytes) {
      if (this.#passesLongLines) {
        this.#isTooLong = true
        return true
      }
      this.#error = `a line is longer than ${this.#maxLineBytes} bytes`
      this.#pieces = []
      this.#pieceBytes = 0
    }
    return this.#error === undefined
  }
}
