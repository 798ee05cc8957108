/** A raw protocol client that can stop reading its socket. It records only the numbers of the messages. */
import { connect, type Socket } from 'node:net'
import type { ExecutionContext } from 'ava'
import { eventually } from '@jwp/transport'
import type { Line } from './line-client.js'

export class PausableReader {
  /** The `k` field of each activity, in arrival order. */
  readonly got: number[] = []
  /** All lines other than broadcasts, each with the number of broadcasts received before it. */
  readonly otherLines: (Line & { readonly after: number })[] = []
  closed = false
  readonly #socket: Socket

  private constructor(t: ExecutionContext, port: number) {
    this.#socket = connect(port, '127.0.0.1')
    this.#socket.on('error', () => undefined)
    this.#socket.on('close', () => (this.closed = true))
    let rest = ''
    this.#socket.on('data', (chunk: Buffer) => {
      const lines = (rest + chunk.toString('latin1')).split('\n')
      rest = lines.pop()!
      for (const line of lines) this.#take(JSON.parse(line) as Line)
    })
    t.teardown(() => this.#socket.destroy())
  }

  /** Connects and logs in. `more` adds LOGIN fields such as `features` and `resume`. */
  static async login(t: ExecutionContext, port: number, more: object = {}): Promise<PausableReader> {
    const reader = new PausableReader(t, port)
    reader.#socket.write(`${JSON.stringify({ command: 'LOGIN', username: 'anonymous', ...more })}\n`)
    await eventually('it is logged in', () => reader.otherLines[0])
    return reader
  }

  get welcome(): Line {
    return this.otherLines[0]!
  }

  stopReading(): void {
    this.#socket.pause()
  }

  readAgain(): void {
    this.#socket.resume()
  }

  leave(): void {
    this.#socket.destroy()
  }

  #take(line: Line): void {
    const { command, activity } = line
    if (command === 'ACTIVITY_BROADCAST') this.got.push((activity as { k: number }).k)
    else this.otherLines.push({ ...line, after: this.got.length })
  }
}

/** `from`, `from + 1`, … `to`. */
export function run(from: number, to: number): number[] {
  return Array.from({ length: to - from + 1 }, (_, i) => from + i)
}

/** Formats numbers as ranges, such as `1-120 29000-30000`, so that a failed comparison is readable. */
export function inRuns(numbers: readonly number[]): string {
  const runs: string[] = []
  for (let from = 0, to = 0; from < numbers.length; from = to) {
    to = from + 1
    while (to < numbers.length && numbers[to] === numbers[to - 1]! + 1) to++
    runs.push(to === from + 1 ? `${numbers[from]}` : `${numbers[from]}-${numbers[to - 1]}`)
  }
  return runs.join(' ')
}
