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

/** Salsa20/8 of `a` xor `b`, 16 words each. Unrolled, since V8 would not inline 32 calls of a helper. */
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
    let sum = (x0 + x12) | 0; x4 ^= (sum << 7) | (sum >>> 25); sum = (x4 + x0) | 0; x8 ^= (sum << 9) | (sum >>> 23)
    sum = (x8 + x4) | 0; x12 ^= (sum << 13) | (sum >>> 19); sum = (x12 + x8) | 0; x0 ^= (sum << 18) | (sum >>> 14)
    sum = (x5 + x1) | 0; x9 ^= (sum << 7) | (sum >>> 25); sum = (x9 + x5) | 0; x13 ^= (sum << 9) | (sum >>> 23)
    sum = (x13 + x9) | 0; x1 ^= (sum << 13) | (sum >>> 19); sum = (x1 + x13) | 0; x5 ^= (sum << 18) | (sum >>> 14)
    sum = (x10 + x6) | 0; x14 ^= (sum << 7) | (sum >>> 25); sum = (x14 + x10) | 0; x2 ^= (sum << 9) | (sum >>> 23)
    sum = (x2 + x14) | 0; x6 ^= (sum << 13) | (sum >>> 19); sum = (x6 + x2) | 0; x10 ^= (sum << 18) | (sum >>> 14)
    sum = (x15 + x11) | 0; x3 ^= (sum << 7) | (sum >>> 25); sum = (x3 + x15) | 0; x7 ^= (sum << 9) | (sum >>> 23)
    sum = (x7 + x3) | 0; x11 ^= (sum << 13) | (sum >>> 19); sum = (x11 + x7) | 0; x15 ^= (sum << 18) | (sum >>> 14)
    sum = (x0 + x3) | 0; x1 ^= (sum << 7) | (sum >>> 25); sum = (x1 + x0) | 0; x2 ^= (sum << 9) | (sum >>> 23)
    sum = (x2 + x1) | 0; x3 ^= (sum << 13) | (sum >>> 19); sum = (x3 + x2) | 0; x0 ^= (sum << 18) | (sum >>> 14)
    sum = (x5 + x4) | 0; x6 ^= (sum << 7) | (sum >>> 25); sum = (x6 + x5) | 0; x7 ^= (sum << 9) | (sum >>> 23)
    sum = (x7 + x6) | 0; x4 ^= (sum << 13) | (sum >>> 19); sum = (x4 + x7) | 0; x5 ^= (sum << 18) | (sum >>> 14)
    sum = (x10 + x9) | 0; x11 ^= (sum << 7) | (sum >>> 25); sum = (x11 + x10) | 0; x8 ^= (sum << 9) | (sum >>> 23)
    sum = (x8 + x11) | 0; x9 ^= (sum << 13) | (sum >>> 19); sum = (x9 + x8) | 0; x10 ^= (sum << 18) | (sum >>> 14)
    sum = (x15 + x14) | 0; x12 ^= (sum << 7) | (sum >>> 25); sum = (x12 + x15) | 0; x13 ^= (sum << 9) | (sum >>> 23)
    sum = (x13 + x12) | 0; x14 ^= (sum << 13) | (sum >>> 19); sum = (x14 + x13) | 0; x15 ^= (sum << 18) | (sum >>> 14)
  }
  out[k + 0] = x0 + y0; out[k + 1] = x1 + y1; out[k + 2] = x2 + y2; out[k + 3] = x3 + y3
  out[k + 4] = x4 + y4; out[k + 5] = x5 + y5; out[k + 6] = x6 + y6; out[k + 7] = x7 + y7
  out[k + 8] = x8 + y8; out[k + 9] = x9 + y9; out[k + 10] = x10 + y10; out[k + 11] = x11 + y11
  out[k + 12] = x12 + y12; out[k + 13] = x13 + y13; out[k + 14] = x14 + y14; out[k + 15] = x15 + y15
}
