/** Answers that go on for long. A token that is replaced must not keep open what it has opened. */
import type { ServerResponse } from 'node:http'

export class OpenFeeds {
  readonly #feeds = new Map<ServerResponse, () => string | undefined>()

  /** @param whyNot its request would be refused, if it came now */
  add(response: ServerResponse, whyNot: () => string | undefined): void {
    this.#feeds.set(response, whyNot)
    // A line that is written behind the end, while a slow reader still reads, would end the process.
    response.on('error', () => undefined)
    response.once('close', () => this.#feeds.delete(response))
  }

  endRefused(): void {
    for (const [response, whyNot] of this.#feeds) if (whyNot() !== undefined) response.destroy()
  }
}
