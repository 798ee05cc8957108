/** The credentials of an HTTP request: a user and password (`curl -u NAME:PASSWORD`), a token, or `anonymous`. */
import { isUtf8 } from 'node:buffer'
import type { IncomingMessage } from 'node:http'
import { anonymous } from '@jwp/protocol'
import { valuesIn } from '@jwp/server/core'
import { bearerOf, isSameText } from '@jwp/transport'

export interface Credentials {
  /** The username, or empty if the token determines it. */
  readonly username: string
  readonly secret?: string
  readonly token?: string
}

/** Returns an error message for malformed credentials, which never fall back to an anonymous login. */
export function credentialsOf(
  request: IncomingMessage,
  takesTokens: boolean,
  httpToken: string | undefined,
): Credentials | string {
  const headers = request.headersDistinct['authorization'] ?? []
  // An EventSource cannot set headers (RFC 6750, section 2.3).
  const inUrl = valuesIn(request.url ?? '', 'access_token') ?? []
  if (headers.length + inUrl.length === 0) return { username: anonymous }
  if (headers.length + inUrl.length > 1) return 'send only one Authorization header or access_token'
  const token = inUrl[0] ?? bearerOf(request)
  if (token === '') return 'the token is empty'
  // Programs written for earlier releases send the `--http-token` with every request. Treat it as an anonymous login:
  // it names no user, and must not reach the authentication backend.
  if (token !== undefined && httpToken !== undefined && isSameText(token, httpToken))
    return { username: anonymous }
  if (token !== undefined && httpToken !== undefined && !takesTokens)
    return 'wrong token: use the --http-token of this server, or Basic authentication'
  if (token !== undefined)
    return takesTokens ? { username: '', token } : 'this server accepts no tokens: use Basic authentication'
  const encoded = /^Basic +([\w+/-]+={0,2})$/i.exec(headers[0]!)?.[1]
  if (encoded === undefined)
    return 'Authorization must be "Basic" with NAME:PASSWORD in base64, or "Bearer" with a token'
  const bytes = Buffer.from(encoded, 'base64')
  // Python's requests and browsers' btoa() encode as Latin-1.
  const text = bytes.toString(isUtf8(bytes) ? 'utf8' : 'latin1')
  const colon = text.indexOf(':')
  return colon === -1 ? { username: text } : { username: text.slice(0, colon), secret: text.slice(colon + 1) }
}
