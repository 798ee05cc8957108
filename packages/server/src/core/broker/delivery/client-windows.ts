/**
 * Credit-based flow control for clients that cannot pause a socket, such as browsers. A window limits the messages in
 * flight, and the client returns credit for those that it has received.
 */
import type { ClientId } from '@jwp/protocol'
import type { ClientState } from '../common/client-state.js'
import { InvalidCommand } from '../common/invalid-command.js'
import type { SessionListener } from '../common/session-listener.js'

interface Window {
  readonly lines: number
  /** The number of delivered messages for which the client has not returned credit yet. */
  open: number
}

export class ClientWindows implements SessionListener {
  readonly #windows = new Map<ClientId, Window>()

  /**
   * Sets the client's window after a login.
   * @param lines the window's size in messages, or undefined if the client relies on socket backpressure
   */
  begin(client: ClientId, lines: number | undefined): void {
    if (lines === undefined) this.#windows.delete(client)
    else this.#windows.set(client, { lines, open: 0 })
  }

  has(client: ClientId): boolean {
    return this.#windows.has(client)
  }

  sizeOf(client: ClientId): number | undefined {
    return this.#windows.get(client)?.lines
  }

  /** How many more messages may be sent to the client. */
  creditOf(client: ClientId): number {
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
    if (window === undefined) throw new InvalidCommand('credit requires a window, requested at login')
    if (count < 1 || count > window.open)
      throw new InvalidCommand('credit must carry a count of delivered lines, 1 or more')
    window.open -= count
  }

  clientLeft({ id }: ClientState): void {
    this.#windows.delete(id)
  }
}
