/** Asks a JWP process over HTTP, plain or with TLS. */
import { get } from 'node:http'
import { get as getSecurely } from 'node:https'

export interface HttpAnswer {
  readonly ok: boolean
  readonly text: string
}

/** Sends a GET request. Resolves with undefined if there is no response. */
export function ask(whom: { port: number; path: string; tls: boolean }): Promise<HttpAnswer | undefined> {
  const { port, path } = whom
  return new Promise((resolve) => {
    const options = { host: '127.0.0.1', port, path, agent: false, rejectUnauthorized: false }
    const request = (whom.tls ? getSecurely : get)(options, (response) => {
      let text = ''
      response.setEncoding('utf8')
      response.on('data', (chunk: string) => (text += chunk))
      response.on('end', () => resolve({ ok: response.statusCode === 200, text }))
      response.on('error', () => resolve(undefined))
    })
    // A paused process accepts connections but never answers. Callers check their deadlines only between requests, so
    // each request needs its own timeout.
    request.setTimeout(20_000, () => request.destroy())
    request.on('error', () => resolve(undefined))
  })
}
