/** What the server says to a client that it refuses, as an answer over HTTP: the same words, and a number. */
import type { NotPublishedReason } from '@jwp/protocol'
import type { HttpAnswer } from '@jwp/transport'

export interface Told {
  readonly command: string
  readonly info?: string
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

/** Undefined: it is no refusal. */
export function refusalOf({
  command,
  info = '',
  hostname,
  port,
  filters = [],
  denied,
  why,
  reason = 'malformed',
}: Told): HttpAnswer | undefined {
  switch (command) {
    case 'LOGIN_FAILED':
      return { code: info.startsWith('not decided') ? 503 : 401, text: `${info}\n` }
    case 'INVALID_MESSAGE':
      return { code: 400, text: `${info}\n` }
    case 'NOT_PUBLISHED':
      return { code: codes[reason], text: `${info}\n` }
    case 'SUBSCRIBED':
      return denied === undefined
        ? undefined
        : { code: 403, text: `${denied.join(', ')}: no permission to read this\n` }
    case 'UNSUBSCRIBED':
      return { code: 403, text: `${filters.join(', ')}: ${why}\n` }
    case 'AUTHENTICATION_FAIL':
      return { code: 409, text: `${info}\n` }
    case 'REDIRECT':
      return { code: 503, text: `this server is not accepting clients: use ${hostname}:${port}\n` }
    default:
      return undefined
  }
}
