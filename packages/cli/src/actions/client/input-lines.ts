/** Reads lines of UTF-8, or UTF-16 with a byte order mark. Invalid bytes are reported rather than replaced. */
import { isUtf8 } from 'node:buffer'
import { createInterface } from 'node:readline'
import { Transform, type Readable } from 'node:stream'
import { getBOMEncoding, TextDecoder } from '@exodus/bytes/encoding-lite.js'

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
  let decode: ((bytes: Buffer, stream: boolean) => Buffer) | undefined
  let head = Buffer.alloc(0)
  return new Transform({
    transform(chunk: Buffer, _encoding, done) {
      if (decode !== undefined) return done(null, decode(chunk, true))
      head = Buffer.concat([head, chunk])
      // A chunk may end inside the mark.
      if (head.length < markBytes) return done()
      decode = decoderFor(head)
      done(null, decode(head, true))
    },
    flush: (done) => done(null, decode === undefined ? head : decode(Buffer.alloc(0), false)),
  })
}

function decoderFor(head: Buffer): (bytes: Buffer, stream: boolean) => Buffer {
  const encoding = getBOMEncoding(head) ?? 'utf-8'
  if (encoding === 'utf-8') return (bytes) => bytes
  const decoder = new TextDecoder(encoding, { ignoreBOM: true })
  return (bytes, stream) => {
    const parts = decoder.decode(bytes, { stream }).split('\ufffd')
    return Buffer.concat(parts.flatMap((part, k) => [...(k === 0 ? [] : [invalid]), Buffer.from(part)]))
  }
}

const markBytes = 2
const invalid = Buffer.of(0xff)
