/** `/msg` on a terminal: what is said to one user alone. */
import { inboxOf, type Broadcast, type Connection } from '@jwp/client'

export interface DirectMessage {
  readonly to: string
  readonly text: string
  /** Or nobody has this name. */
  readonly isAway: boolean
}

/**
 * Who is meant, and what is said; or what to say instead. A name may have spaces: it is found among the connected ones.
 */
export function messageIn(
  rest: string,
  { online, onlineMore }: Pick<Connection, 'online' | 'onlineMore'>,
): DirectMessage | { readonly info: string } {
  const typed = rest.trim()
  const known = [...online].filter((name) => typed === name || typed.startsWith(`${name} `))
  const to = known.sort((a, b) => b.length - a.length)[0] ?? typed.split(' ', 1)[0]!
  const text = typed.slice(to.length).trim()
  if (to === '' || text === '') return { info: 'usage: /msg <user> <text>' }
  return { to, text, isAway: known.length === 0 && !onlineMore }
}

/**
 * Calls `hear` with what comes to this user alone; if it is kept, also with what came while its device was away.
 * Anonymous ones have no name that others could write to.
 */
export async function hearDirectMessages(
  connection: Connection,
  hear: (broadcast: Broadcast) => void,
  isKept: boolean,
): Promise<void> {
  for await (const broadcast of connection.subscribe(inboxOf(connection.username), { durable: isKept }))
    hear({ ...broadcast, topic: 'to you' })
}
