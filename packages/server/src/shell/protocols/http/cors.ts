/** CORS for a request whose origin is already known to be allowed. */
import type { IncomingMessage, ServerResponse } from 'node:http'

/** @param isNamed false if only `*` allows the origin. Such a page may not use credentials that its browser stores */
export function allowOrigin({ headers }: IncomingMessage, response: ServerResponse, isNamed: boolean): void {
  if (headers.origin === undefined) return
  response.setHeader('access-control-allow-origin', isNamed ? headers.origin : '*')
  if (isNamed) response.setHeader('access-control-allow-credentials', 'true')
  response.setHeader(
    'access-control-expose-headers',
    'retry-after, www-authenticate, jwp-error-code, link, etag',
  )
}

export function answerOptions({ headers }: IncomingMessage, response: ServerResponse, allow: string): void {
  const asked = headers['access-control-request-headers']
  response.writeHead(204, {
    allow,
    'access-control-allow-methods': allow,
    'access-control-max-age': '600',
    ...(asked !== undefined && { 'access-control-allow-headers': asked }),
    ...(headers['access-control-request-private-network'] !== undefined && {
      'access-control-allow-private-network': 'true',
    }),
  })
  response.end()
}
