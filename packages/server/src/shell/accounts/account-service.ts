/** Asks a web service: a question is the body of a POST, and the answer is that of a response with code 200. */
import { longestAnswer, type AccountSource } from './account-source.js'

export class AccountService implements AccountSource {
  readonly #url: string

  constructor(url: string) {
    this.#url = url
  }

  async ask(question: string, withinMs: number): Promise<string> {
    try {
      const response = await fetch(this.#url, {
        method: 'POST',
        headers: { 'content-type': 'application/json', accept: 'application/json' },
        body: question,
        // It would take the secret to another place.
        redirect: 'error',
        signal: AbortSignal.timeout(Math.max(1, Math.round(withinMs))),
      })
      if (response.status === 200) return await textOf(response)
      await response.body?.cancel()
      throw new Error(`HTTP status ${response.status}`)
    } catch (error) {
      if ((error as Error).name === 'TimeoutError')
        throw new Error(`timed out after ${Math.round(withinMs)} ms`, { cause: error })
      // `fetch failed` alone helps nobody.
      const { cause } = error as { cause?: Error }
      throw cause instanceof Error ? new Error(cause.message, { cause: error }) : error
    }
  }

  end(): void {
    // What is under way has its own time limit.
  }
}

async function textOf({ body }: Response): Promise<string> {
  const parts: Uint8Array[] = []
  let bytes = 0
  for await (const part of (body ?? []) as AsyncIterable<Uint8Array>) {
    bytes += part.length
    if (bytes > longestAnswer) throw new Error(`its response exceeds ${longestAnswer} bytes`)
    parts.push(part)
  }
  return Buffer.concat(parts).toString()
}
