/** Reads lines of UTF-8, or UTF-16 with a byte order mark. Invalid bytes are reported rather than replaced. */
import { isUtf8 } from 'node:buffer'
import { createInterface } from 'node:readline'
import { Transform, type Readable } from 'node:stream'

/** A decoded line, or an invalid one. `whyNot` completes the sentence "line N is …". */
export type InputLine = { readonly text: string } | { readonly whyNot: string; readonly latin1: string }

export async function* inputLines(input: Readable, stop: AbortSignal): AsyncGenerator<InputLine> {
  // Read as Latin-1, which preserves the bytes for the UTF-8 check below, and splits lines only at CR or LF.
  const lines = createInterface({ input: input.pipe(fromUtf16()).setEncoding('latin1'), crlfDelay: Infinity })
  stop.addEventListener('abort', () => {
    lines.close()
    input.destroy()
  })
  for await (const line of lines) {
    const bytes = Buffer.from(line, 'latin1')
    if (bytes.includes(0))
      yield {
        whyNot: 'binary, or UTF-16 without a byte order mark (convert it with iconv, or use --raw)',
        latin1: line,
      }
    else if (isUtf8(bytes)) yield { text: bytes.toString() }
    else
      yield {
        whyNot: 'not valid UTF-8 (convert it with iconv -f WINDOWS-1252 -t UTF-8, or use --raw)',
        latin1: line,
      }
  }
}

/** Converts UTF-16 to UTF-8, and passes anything else through. A broken character becomes an invalid byte. */
function fromUtf16(): Transform {
  let order: 'big' | 'little' | 'none' | undefined
  let rest = Buffer.alloc(0)
  return new Transform({
    transform(chunk: Buffer, _encoding, done) {
      const bytes = order === 'none' ? chunk : Buffer.concat([rest, chunk])
      if (bytes[0] !== 0xfe && bytes[0] !== 0xff) order ??= 'none'
      if (bytes.length > 1)
        order ??= { fffe: 'little' as const, feff: 'big' as const }[bytes.toString('hex', 0, 2)] ?? 'none'
      let end = order === 'none' ? bytes.length : bytes.length & ~1
      const isHighSurrogate = ((bytes[order === 'big' ? end - 2 : end - 1] ?? 0) & 0xfc) === 0xd8
      if (order !== 'none' && isHighSurrogate) end -= 2
      rest = Buffer.from(bytes.subarray(end))
      if (order === 'none') return done(null, bytes)
      const units = order === 'big' ? bytes.subarray(0, end).swap16() : bytes.subarray(0, end)
      const parts = units.toString('utf16le').split(/\p{Surrogate}/u)
      done(
        null,
        Buffer.concat(parts.flatMap((part, k) => [...(k === 0 ? [] : [invalid]), Buffer.from(part)])),
      )
    },
    flush: (done) => done(null, rest.length > 0 ? invalid : undefined),
  })
}

const invalid = Buffer.of(0xff)
