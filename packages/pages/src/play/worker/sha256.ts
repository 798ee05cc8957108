/**
 * A minimal SHA-256 for simulated names and ids. It protects no secrets, but a seed must give the same run as in Node.
 * A library would add a sixtieth to the playground's size.
 */
const primes = Array.from({ length: 312 }, (_, n) => n).filter(
  (n) => n > 1 && !Array.from({ length: n }, (_, k) => k).some((k) => k > 1 && n % k === 0),
)

/** The first 32 bits of the fractional part. */
const fraction = (root: number): number => ((root - Math.floor(root)) * 2 ** 32) | 0
const roundWords = primes.map((prime) => fraction(Math.cbrt(prime)))
const firstState = primes.slice(0, 8).map((prime) => fraction(Math.sqrt(prime)))

const rotateRight = (word: number, by: number): number => (word >>> by) | (word << (32 - by))

/** @returns 64 hex digits */
export function sha256Hex(bytes: Uint8Array): string {
  const blocks = new DataView(new ArrayBuffer(((bytes.length + 72) >> 6) << 6))
  new Uint8Array(blocks.buffer).set(bytes)
  blocks.setUint8(bytes.length, 0x80)
  blocks.setUint32(blocks.byteLength - 4, bytes.length * 8)
  let state = firstState
  const words = new Int32Array(64)
  for (let at = 0; at < blocks.byteLength; at += 64) {
    let [a, b, c, d, e, f, g, h] = state as [number, number, number, number, number, number, number, number]
    for (let k = 0; k < 64; k++) {
      const [early, late] = [words[k - 15]!, words[k - 2]!]
      words[k] =
        k < 16
          ? blocks.getInt32(at + 4 * k)
          : words[k - 16]! +
            words[k - 7]! +
            (rotateRight(early, 7) ^ rotateRight(early, 18) ^ (early >>> 3)) +
            (rotateRight(late, 17) ^ rotateRight(late, 19) ^ (late >>> 10))
      const one =
        h +
        (rotateRight(e, 6) ^ rotateRight(e, 11) ^ rotateRight(e, 25)) +
        ((e & f) ^ (~e & g)) +
        roundWords[k]! +
        words[k]!
      const two =
        (rotateRight(a, 2) ^ rotateRight(a, 13) ^ rotateRight(a, 22)) + ((a & b) ^ (a & c) ^ (b & c))
      ;[h, g, f, e, d, c, b, a] = [g, f, e, (d + one) | 0, c, b, a, (one + two) | 0]
    }
    state = [a, b, c, d, e, f, g, h].map((word, k) => (word + state[k]!) | 0)
  }
  return state.map((word) => (word >>> 0).toString(16).padStart(8, '0')).join('')
}
