/** Authenticates through a web service (`--auth-url`): POSTs the request, and expects the answer with status 200. */
import { readBody } from '../common/read-body.js'
import { maxResponseBytes, type AccountSource } from './account-source.js'

export class AccountService implements AccountSource {
  constructor(private readonly url: string) {}

  async ask(request: string, withinMs: number): Promise<string> {
    try {
      const response = await fetch(this.url, {
        method: 'POST',
        headers: { 'content-type': 'application/json', accept: 'application/json' },
        body: request,
        // A redirect would send the secret to another URL.
        redirect: 'error',
        signal: AbortSignal.timeout(Math.max(1, Math.round(withinMs))),
      })
      if (response.status === 200) return await readBody(response.body!, maxResponseBytes, 'its response')
      await response.body?.cancel()
      throw new Error(`HTTP status ${response.status}`)
    } catch (error) {
      if ((error as Error).name === 'TimeoutError')
        throw new Error(`timed out after ${Math.round(withinMs)} ms`, { cause: error })
      // `fetch failed` alone does not say why.
      const { cause } = error as { cause?: Error }
      throw cause instanceof Error ? new Error(cause.message, { cause: error }) : error
    }
  }

  end(): void {
    // Nothing to close: pending requests have their own timeouts.
  }
}
