/**
 * ClientWindows of clients that cannot stop a socket, such as pages in a browser: at most so many lines of ACTIVITY_BROADCAST
 * are on their way to such a client. It returns them with RECEIVED when its program has room for more.
 */
import type { ClientId } from '@jwp/protocol'
import type { ClientState } from '../sessions/client-state.js'
import { InvalidCommand } from '../invalid-command.js'
import type { SessionListener } from '../sessions/session-listener.js'

interface Window {
  readonly lines: number
  /** Sent, and not returned. */
  open: number
}

export class ClientWindows implements SessionListener {
  readonly #windows = new Map<ClientId, Window>()

  /** A login has succeeded. @param lines undefined: this client stops its socket when it wants no more */
  begin(client: ClientId, lines: number | undefined): void {
    if (lines === undefined) this.#windows.delete(client)
    else this.#windows.set(client, { lines, open: 0 })
  }

  has(client: ClientId): boolean {
    return this.#windows.has(client)
  }

  /** How many more lines it takes. */
  roomOf(client: ClientId): number {
    const window = this.#windows.get(client)
    return window === undefined ? Infinity : window.lines - window.open
  }

  sent(clients: readonly ClientId[], lines: number): void {
    for (const client of clients) {
      const window = this.#windows.get(client)
      if (window !== undefined) window.open += lines
    }
  }

  /** @throws InvalidCommand */
  returned(client: ClientId, count: number): void {
    const window = this.#windows.get(client)
    if (window === undefined) throw new InvalidCommand('RECEIVED requires a window, requested in LOGIN')
    if (count < 1 || count > window.open)
      throw new InvalidCommand('RECEIVED must carry a count of delivered lines, 1 or more')
    window.open -= count
  }

  clientLeft({ id }: ClientState): void {
    this.#windows.delete(id)
  }
}
