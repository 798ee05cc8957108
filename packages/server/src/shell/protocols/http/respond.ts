/** Ends a response of a client route, with the headers that RFC 9110 asks for with its status. */
import type { ServerResponse } from 'node:http'
import type { RefusalCode } from '@jwp/protocol'
import type { HttpAnswer } from '@jwp/transport'

/** An HTTP response whose body may be binary. */
export type Answer = Omit<HttpAnswer, 'text'> & { readonly text: string | Uint8Array }

export const errorCodeHeader = 'jwp-error-code'

/** Error codes by HTTP status, for errors without a code of their own. */
const defaultCodes: Readonly<Record<number, RefusalCode>> = {
  401: 'bad-credentials',
  403: 'forbidden',
  503: 'unavailable',
}

export function respond(
  response: ServerResponse,
  { code = 200, text, contentType = 'text/plain; charset=utf-8', headers }: Answer,
): void {
  if (response.destroyed || response.headersSent) return
  // Do not offer Basic authentication to a browser, which would show its own password dialogue instead of letting the
  // page handle the 401.
  const isBrowser =
    response.req.headers['sec-fetch-mode'] !== undefined || response.req.headers.origin !== undefined
  const challenges = ['Bearer realm="jwp"', ...(isBrowser ? [] : ['Basic realm="jwp", charset="UTF-8"'])]
  response.writeHead(code, {
    'content-type': contentType,
    'cache-control': 'no-store',
    ...(code === 401 && { 'www-authenticate': challenges }),
    ...(code === 503 && { 'retry-after': '1' }),
    ...(code >= 400 && { [errorCodeHeader]: defaultCodes[code] ?? 'malformed' }),
    ...headers,
  })
  response.end(text)
}
