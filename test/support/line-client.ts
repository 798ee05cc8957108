/** A raw JSON-lines client that does not use the library, like a third-party client. */
import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import type { ExecutionContext } from 'ava'
import { eventually } from '@jwp/transport'

export type Line = Readonly<Record<string, unknown>>

export class LineClient {
  readonly lines: Line[] = []
  closed = false
  readonly #socket: Socket

  /** @param ca if given, connects with TLS and trusts this CA */
  constructor(t: ExecutionContext, port: number, ca?: string) {
    this.#socket = ca === undefined ? connect(port, '127.0.0.1') : connectTls({ host: '127.0.0.1', port, ca })
    this.#socket.on('error', () => undefined)
    let rest = ''
    this.#socket.on('data', (chunk: Buffer) => {
      const parts = (rest + chunk.toString()).split('\n')
      rest = parts.pop()!
      for (const part of parts) if (part.trim() !== '') this.lines.push(JSON.parse(part) as Line)
    })
    this.#socket.on('close', () => (this.closed = true))
    t.teardown(() => this.#socket.destroy())
  }

  send(command: object): void {
    this.#socket.write(`${JSON.stringify(command)}\n`)
  }

  /** Half-closes the connection, as `nc` does at the end of its input. */
  end(): void {
    this.#socket.end()
  }

  /** The first line with this command that has not been taken yet. */
  take(command: string): Promise<Line> {
    return eventually(`${command} comes`, () => {
      const at = this.lines.findIndex((line) => line['command'] === command)
      return at === -1 ? undefined : this.lines.splice(at, 1)[0]
    })
  }

  /** Sends a command, and returns the next line received. */
  async ask(command: object): Promise<Line> {
    const before = this.lines.length
    this.send(command)
    return eventually(`an answer to ${JSON.stringify(command)}`, () => this.lines[before])
  }

  untilClosed(): Promise<true> {
    return eventually('the server closes', () => (this.closed ? true : undefined))
  }
}
