/**
 * WebSocket compression (RFC 7692). Each message is compressed by itself in both directions, so a connection keeps no
 * compressor, and nothing is compressed against an earlier message.
 */
import type { IncomingMessage } from 'node:http'
import { constants, deflateRawSync, inflateRawSync } from 'node:zlib'

export const deflateExtension = 'permessage-deflate'
export const deflateHeader = `Sec-WebSocket-Extensions: ${deflateExtension}; server_no_context_takeover; client_no_context_takeover`

/** An offer with other parameters would limit the server's window. */
const acceptedParameter =
  /^(?:(?:server|client)_no_context_takeover|client_max_window_bits(?:\s*=\s*"?\d+"?)?)$/
/** Ends every compressed message, and is left out on the wire. */
const tail = Buffer.of(0x00, 0x00, 0xff, 0xff)

export const offersDeflate = ({ headers }: IncomingMessage): boolean =>
  headers['sec-websocket-extensions']?.split(',').some((offer) => {
    const [name, ...parameters] = offer.split(';').map((part) => part.trim())
    return name === deflateExtension && parameters.every((parameter) => acceptedParameter.test(parameter))
  }) === true

export const deflate = (message: Uint8Array): Buffer =>
  deflateRawSync(message, { finishFlush: constants.Z_SYNC_FLUSH }).subarray(0, -tail.length)

/** Stops as soon as the result exceeds `maxBytes`. */
export function inflate(message: Buffer, maxBytes: number): Buffer | 'invalid' | 'too-long' {
  try {
    return inflateRawSync(Buffer.concat([message, tail]), {
      finishFlush: constants.Z_SYNC_FLUSH,
      maxOutputLength: maxBytes,
      // The result keeps a whole chunk in memory.
      chunkSize: Math.min(65_536, 1_024 + 4 * message.length),
    })
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE' ? 'too-long' : 'invalid'
  }
}

/** Compressing this much takes 15 to 40 ms. */
const burstBytes = 1_048_576
const bytesPerMs = 8_192

/** Bounds the CPU time that a port spends on compression, in one turn and in the long run. */
export class DeflateAllowance {
  #bytes = burstBytes
  #atMs = 0

  /** @returns whether this many bytes may be compressed now */
  take(bytes: number): boolean {
    const nowMs = performance.now()
    this.#bytes = Math.min(burstBytes, this.#bytes + (nowMs - this.#atMs) * bytesPerMs)
    this.#atMs = nowMs
    if (bytes > this.#bytes) return false
    this.#bytes -= bytes
    return true
  }
}
