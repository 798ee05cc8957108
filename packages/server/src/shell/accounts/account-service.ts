/** Authenticates through a web service (`--auth-url`): POSTs the request, and expects the answer with status 200. */
import { maxResponseBytes, type AccountSource } from './account-source.js'
import { requestText } from './request-text.js'

export class AccountService implements AccountSource {
  constructor(private readonly url: string) {}

  ask(request: string, withinMs: number): Promise<string> {
    return requestText(this.url, {
      accept: 'application/json',
      json: request,
      withinMs,
      maxBytes: maxResponseBytes,
    })
  }

  end(): void {
    // Nothing to close: pending requests have their own timeouts.
  }
}
