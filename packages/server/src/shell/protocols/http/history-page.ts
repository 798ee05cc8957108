/** GET /history: one page, as JSON. */
import type { IncomingMessage } from 'node:http'
import { historyRequestOf, nextPageQuery } from '@jwp/server/core'
import type { Read } from './read-once.js'
import { badAddress, httpError } from './refusals.js'
import type { Answer } from './respond.js'

export function historyRead({ url = '' }: IncomingMessage): Read | Answer {
  const command = historyRequestOf(url)
  if (command === undefined) return badAddress
  if (typeof command === 'string') return httpError(400, 'malformed', command)
  const messages: string[] = []
  return {
    command,
    onMessage: (_position, json) => messages.push(json),
    answerTo: (end) => {
      if (end.command !== 'HISTORY_END') return undefined
      const { before, after, more, gap } = end
      const cursor = command.after === undefined ? before : after
      const rest = JSON.stringify({ cursor, before, after, more, gap }).slice(1)
      return {
        text: `{"messages":[${messages.join(',')}],${rest}\n`,
        contentType: 'application/json',
        ...(more && { headers: { link: `<${nextPageQuery(command, cursor)}>; rel="next"` } }),
      }
    },
  }
}
