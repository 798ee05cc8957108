/**
 * scrypt (RFC 7914) in two steps, with the parameters of `crypto.scrypt`: N = 16,384, r = 8, p = 1. `ticketOf` is the
 * memory-hard step and `verifierOf` the final PBKDF2. Node does not expose the value between them, which is the ticket.
 *
 * A password and its ticket are checked against the stored verifier in microseconds. A ticket cannot be derived from
 * the verifier, and a guessed password has no ticket until scrypt has run, so stored verifiers stay as hard to attack.
 */
import { pbkdf2Sync } from 'node:crypto'

const cost = 16_384
const blockWords = 256
const ticketBytes = blockWords * 4
const verifierBytes = 32

let table: Int32Array | undefined

/** Takes tens of milliseconds and 16 MiB: not for the main thread. */
export function ticketOf(password: string, salt: Uint8Array): Buffer {
  const bytes = pbkdf2Sync(password, salt, 1, ticketBytes, 'sha256')
  const block = Int32Array.from({ length: blockWords }, (_, at) => bytes.readInt32LE(at * 4))
  roMix(block)
  block.forEach((word, at) => bytes.writeInt32LE(word, at * 4))
  return bytes
}

export function verifierOf(password: string, ticket: Uint8Array): Buffer {
  return pbkdf2Sync(password, ticket, 1, verifierBytes, 'sha256')
}

function roMix(block: Int32Array): void {
  const v = (table ??= new Int32Array(cost * blockWords))
  const input = new Int32Array(blockWords)
  for (let i = 0; i < cost; i++) {
    v.set(block, i * blockWords)
    blockMix(v, i * blockWords, block)
  }
  for (let i = 0; i < cost; i++) {
    const row = (block[blockWords - 16]! & (cost - 1)) * blockWords
    for (let k = 0; k < blockWords; k++) input[k] = block[k]! ^ v[row + k]!
    blockMix(input, 0, block)
  }
  // The first row would let a memory dump test guesses cheaply.
  v.fill(0)
}

/** Results of even steps go to the first half of `output`, the others to the second. */
function blockMix(input: Int32Array, start: number, output: Int32Array): void {
  let previous = input
  let previousAt = start + blockWords - 16
  for (let i = 0; i < blockWords / 16; i++) {
    const at = (i >> 1) * 16 + (i & 1) * (blockWords / 2)
    salsa(previous, previousAt, input, start + i * 16, output, at)
    previous = output
    previousAt = at
  }
}

/** Salsa20/8 of `a` xor `b`, 16 words each. The state is in variables, which is three times as fast as an array. */
// prettier-ignore
function salsa(a: Int32Array, i: number, b: Int32Array, j: number, out: Int32Array, k: number): void {
  const y0 = a[i + 0]! ^ b[j + 0]!, y1 = a[i + 1]! ^ b[j + 1]!
  const y2 = a[i + 2]! ^ b[j + 2]!, y3 = a[i + 3]! ^ b[j + 3]!
  const y4 = a[i + 4]! ^ b[j + 4]!, y5 = a[i + 5]! ^ b[j + 5]!
  const y6 = a[i + 6]! ^ b[j + 6]!, y7 = a[i + 7]! ^ b[j + 7]!
  const y8 = a[i + 8]! ^ b[j + 8]!, y9 = a[i + 9]! ^ b[j + 9]!
  const y10 = a[i + 10]! ^ b[j + 10]!, y11 = a[i + 11]! ^ b[j + 11]!
  const y12 = a[i + 12]! ^ b[j + 12]!, y13 = a[i + 13]! ^ b[j + 13]!
  const y14 = a[i + 14]! ^ b[j + 14]!, y15 = a[i + 15]! ^ b[j + 15]!
  let x0 = y0, x1 = y1, x2 = y2, x3 = y3, x4 = y4, x5 = y5, x6 = y6, x7 = y7
  let x8 = y8, x9 = y9, x10 = y10, x11 = y11, x12 = y12, x13 = y13, x14 = y14, x15 = y15
  for (let round = 0; round < 8; round += 2) {
    x4 ^= turn(x0, x12, 7); x8 ^= turn(x4, x0, 9); x12 ^= turn(x8, x4, 13); x0 ^= turn(x12, x8, 18)
    x9 ^= turn(x5, x1, 7); x13 ^= turn(x9, x5, 9); x1 ^= turn(x13, x9, 13); x5 ^= turn(x1, x13, 18)
    x14 ^= turn(x10, x6, 7); x2 ^= turn(x14, x10, 9); x6 ^= turn(x2, x14, 13); x10 ^= turn(x6, x2, 18)
    x3 ^= turn(x15, x11, 7); x7 ^= turn(x3, x15, 9); x11 ^= turn(x7, x3, 13); x15 ^= turn(x11, x7, 18)
    x1 ^= turn(x0, x3, 7); x2 ^= turn(x1, x0, 9); x3 ^= turn(x2, x1, 13); x0 ^= turn(x3, x2, 18)
    x6 ^= turn(x5, x4, 7); x7 ^= turn(x6, x5, 9); x4 ^= turn(x7, x6, 13); x5 ^= turn(x4, x7, 18)
    x11 ^= turn(x10, x9, 7); x8 ^= turn(x11, x10, 9); x9 ^= turn(x8, x11, 13); x10 ^= turn(x9, x8, 18)
    x12 ^= turn(x15, x14, 7); x13 ^= turn(x12, x15, 9); x14 ^= turn(x13, x12, 13); x15 ^= turn(x14, x13, 18)
  }
  out[k + 0] = x0 + y0; out[k + 1] = x1 + y1; out[k + 2] = x2 + y2; out[k + 3] = x3 + y3
  out[k + 4] = x4 + y4; out[k + 5] = x5 + y5; out[k + 6] = x6 + y6; out[k + 7] = x7 + y7
  out[k + 8] = x8 + y8; out[k + 9] = x9 + y9; out[k + 10] = x10 + y10; out[k + 11] = x11 + y11
  out[k + 12] = x12 + y12; out[k + 13] = x13 + y13; out[k + 14] = x14 + y14; out[k + 15] = x15 + y15
}

/** The 32-bit sum, rotated left. */
const turn = (a: number, b: number, bits: number): number => ((a + b) << bits) | ((a + b) >>> (32 - bits))
