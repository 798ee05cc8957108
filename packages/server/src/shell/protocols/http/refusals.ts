/** Encodes the broker's errors as HTTP responses. */
import { isTemporary, type NotPublishedReason, type RefusalCode } from '@jwp/protocol'
import type { HttpAnswer } from '@jwp/transport'
import { errorCodeHeader } from './respond.js'

export interface BrokerReply {
  readonly command: string
  readonly info?: string
  readonly code?: RefusalCode
  readonly hostname?: string
  readonly port?: number | string
  readonly filters?: readonly string[]
  readonly denied?: readonly string[]
  readonly why?: string
  readonly reason?: NotPublishedReason
}

const codes: Readonly<Record<NotPublishedReason, number>> = { forbidden: 403, 'no-room': 409, malformed: 400 }

export const badAddress: HttpAnswer = {
  code: 400,
  text: 'the URL is not valid UTF-8: percent-encode special characters, such as %23 (#) and %C3%A9 (é)\n',
}

export const httpError = (status: number, code: RefusalCode | undefined, info: string): HttpAnswer => ({
  code: status,
  text: `${info}\n`,
  ...(code !== undefined && { headers: { [errorCodeHeader]: code } }),
})

/** @param current the cursor of the topic's retained message; null: it has none; undefined: unknown */
export const conflict = (current: string | null | undefined): HttpAnswer => ({
  code: 412,
  text: `conflict: ${current === null ? 'the topic has no retained message' : "the topic's retained message does not meet the condition"}\n`,
  headers: { [errorCodeHeader]: 'conflict', ...(current && { etag: `"${current}"` }) },
})

/** The HTTP error response for a broker's reply, or undefined if the reply is not an error. */
export function refusalOf({
  command,
  info = '',
  code,
  hostname,
  port,
  filters = [],
  denied,
  why,
  reason = 'malformed',
}: BrokerReply): HttpAnswer | undefined {
  switch (command) {
    case 'LOGIN_FAILED':
      return httpError(isTemporary(code) ? 503 : 401, code, info)
    case 'INVALID_MESSAGE':
      return httpError(code === 'no-room' ? codes[code] : 400, code, info)
    case 'HISTORY_FAILED':
      return httpError(
        code === 'forbidden' ? 403 : isTemporary(code) || code === 'no-room' ? 503 : 400,
        code,
        info,
      )
    case 'NOT_PUBLISHED':
      return httpError(codes[reason], reason, info)
    case 'SUBSCRIBED':
      if (denied === undefined) return undefined
      // The broker sets `why` only if a quota is exhausted. Otherwise the ACLs have denied the filters.
      return why !== undefined
        ? httpError(503, 'no-room', why)
        : httpError(403, 'forbidden', `${denied.join(', ')}: no permission to read this`)
    case 'UNSUBSCRIBED':
      return httpError(403, 'forbidden', `${filters.join(', ')}: ${why}`)
    case 'AUTHENTICATION_FAIL':
      return httpError(409, code, info)
    case 'REDIRECT':
      return httpError(503, 'unavailable', `this server is not accepting clients: use ${hostname}:${port}`)
    default:
      return undefined
  }
}
