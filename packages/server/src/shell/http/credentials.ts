/** Who asks, over HTTP: a name and its secret (`curl -u NAME:SECRET`), a token, or nobody in particular. */
import type { IncomingMessage } from 'node:http'
import { anonymous } from '@jwp/protocol'
import { bearerOf } from '@jwp/transport'

export interface Credentials {
  /** Empty: the token tells. */
  readonly username: string
  readonly secret?: string
  readonly token?: string
}

/** @param takesTokens else users have none, and one that is shown is meant for something else, such as a proxy */
export function credentialsOf(request: IncomingMessage, takesTokens: boolean): Credentials {
  const token = takesTokens ? bearerOf(request) : undefined
  if (token !== undefined) return { username: '', token }
  const given = /^Basic +([\w+/=-]+)$/i.exec(request.headers.authorization ?? '')?.[1]
  if (given === undefined) return { username: anonymous }
  const text = Buffer.from(given, 'base64').toString()
  const colon = text.indexOf(':')
  return colon === -1 ? { username: text } : { username: text.slice(0, colon), secret: text.slice(colon + 1) }
}
