/** An answer that is lines of JSON, as they come. */
import type { Readable } from 'node:stream'

/** No server writes a longer one. */
const mostLineChars = 1_000_000

/** Resolves at its end, however it comes to that. A line that is cut off is none. */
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

/** Empty lines only tell that the server is there. */
function valueIn<Value>(line: string): Value[] {
  try {
    return [JSON.parse(line) as Value]
  } catch {
    return []
  }
}
