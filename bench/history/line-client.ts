/** A minimal client for line protocols, which counts lines without parsing them. */
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'

export class LineClient {
  lines = 0
  /** If set, each line is decoded and passed to this callback. */
  onLine: ((line: string) => void) | undefined
  #rest = ''
  #goal: { readonly lines: number; readonly reached: () => void } | undefined

  private constructor(readonly socket: Socket) {
    socket.on('error', () => undefined)
    socket.on('data', (bytes: Buffer) => {
      for (let at = bytes.indexOf(10); at !== -1; at = bytes.indexOf(10, at + 1)) this.lines++
      if (this.onLine !== undefined) {
        const lines = (this.#rest + bytes.toString('latin1')).split('\n')
        this.#rest = lines.pop()!
        for (const line of lines) this.onLine?.(line)
      }
      if (this.lines >= (this.#goal?.lines ?? Infinity)) this.#goal!.reached()
    })
  }

  static async open(port: number): Promise<LineClient> {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true })
    await once(socket, 'connect')
    return new LineClient(socket)
  }

  static async toJwp(port: number, features: readonly string[] = []): Promise<LineClient> {
    const client = await LineClient.open(port)
    const login = {
      command: 'LOGIN',
      username: 'anonymous',
      features: ['topics', ...features],
      broadcasts: false,
    }
    await client.ask(JSON.stringify(login), 'LOGIN_SUCCESS')
    // Send unsolicited PONGs: this client ignores PINGs, and a replay may outlast the server's timeout.
    const keepAlive = setInterval(() => client.socket.write('{"command":"PONG"}\n'), 10_000).unref()
    client.socket.once('close', () => clearInterval(keepAlive))
    return client
  }

  /** Sends a line, and resolves with the first line that contains `answer`. */
  ask(line: string, answer: string): Promise<string> {
    this.socket.write(`${line}\r\n`)
    return new Promise((resolve) => {
      this.onLine = (received) => {
        if (!received.includes(answer)) return
        this.onLine = undefined
        resolve(received)
      }
    })
  }

  async write(text: string): Promise<void> {
    if (!this.socket.write(text)) await once(this.socket, 'drain')
  }

  /** Resolves when this many further lines have arrived. */
  receive(count: number): Promise<void> {
    return new Promise((reached) => (this.#goal = { lines: this.lines + count, reached }))
  }
}

export async function publish(port: number, count: number, lineOf: (id: number) => string): Promise<void> {
  const client = await LineClient.toJwp(port, ['ack'])
  for (let id = 1; id < count;) {
    let lines = ''
    for (const end = Math.min(count, id + 200); id < end; id++) lines += lineOf(id)
    await client.write(lines)
  }
  await client.ask(lineOf(count).trim(), `"id":${count},`)
  client.socket.destroy()
}
