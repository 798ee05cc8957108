/** Parses a streamed response of newline-delimited JSON. */
import type { Readable } from 'node:stream'

/** Upper bound on the length of a line from a server. */
const mostLineChars = 1_000_000

/** Resolves when the stream closes, even after an error. An incomplete last line is dropped. */
export function readJsonLines<Value>(answer: Readable, onValue: (value: Value) => void): Promise<void> {
  let rest = ''
  answer.setEncoding('utf8')
  answer.on('error', () => undefined)
  answer.on('data', (part: string) => {
    const lines = (rest + part).split('\n')
    rest = lines.pop()!.slice(0, mostLineChars)
    for (const value of lines.flatMap(valueIn<Value>)) onValue(value)
  })
  return new Promise((resolve) => answer.once('close', resolve))
}

/** Parses a line. Invalid JSON, such as an empty keep-alive line, yields no value. */
function valueIn<Value>(line: string): Value[] {
  try {
    return [JSON.parse(line) as Value]
  } catch {
    return []
  }
}
