/** A link to a clock on this machine, for every bench that asks one for timestamps. */
import { clockMessageFromWire, clockMessageToWire, packClockMessage } from '@jwp/protocol'
import { dialLink, type Link } from '@jwp/transport'

export function dial(port: number): Promise<Link> {
  return new Promise((resolve, reject) => {
    dialLink(
      { host: '127.0.0.1', port },
      { onOpen: resolve, onFailure: (_why, info) => reject(new Error(info)) },
    )
  })
}

/**
 * Requests timestamps as a server does: a link's first request (nonce 1) has named fields, and later ones are packed.
 */
export function ask(link: Link, nonce: number, count: number): void {
  const question = { type: 'TIME', nonce, count, atLeast: 0 } as const
  link.send(nonce === 1 ? clockMessageToWire(question) : packClockMessage(question))
}

/**
 * The first timestamp in an answer.
 * @throws Error if it grants none
 */
export function startOf(raw: unknown): number {
  const answer = clockMessageFromWire(raw)
  if (answer.type !== 'GRANT') throw new Error(`the clock says ${JSON.stringify(answer)}`)
  return answer.start
}
