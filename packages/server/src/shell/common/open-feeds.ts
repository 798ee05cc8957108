/** Tracks streaming responses, so that those opened with a token end when that token is replaced. */
import type { ServerResponse } from 'node:http'

export class OpenFeeds {
  readonly #feeds = new Map<ServerResponse, () => string | undefined>()

  /** @param whyNot checks the request's authorisation again, and returns the reason if it fails */
  add(response: ServerResponse, whyNot: () => string | undefined): void {
    this.#feeds.set(response, whyNot)
    // Without a handler, a write after `end`, while a slow client is still reading, would crash the process.
    response.on('error', () => undefined)
    response.once('close', () => this.#feeds.delete(response))
  }

  endRefused(): void {
    for (const [response, whyNot] of this.#feeds) if (whyNot() !== undefined) response.destroy()
  }
}
