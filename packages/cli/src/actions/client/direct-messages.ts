/** Direct messages between users in the interactive client (`/msg`). */
import { inboxOf, type Broadcast, type Connection } from '@jwp/client'

export interface DirectMessage {
  readonly to: string
  readonly text: string
  /** Whether the recipient is offline or does not exist. */
  readonly isAway: boolean
}

/**
 * Splits the argument of `/msg` into recipient and text, or returns a usage hint. Names may contain spaces, so they are
 * matched against the online users.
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
 * Subscribes to the user's inbox. A durable subscription includes messages sent while the device was offline. Anonymous
 * clients have no inbox.
 */
export async function receiveDirectMessages(
  connection: Connection,
  onMessage: (broadcast: Broadcast) => void,
  isDurable: boolean,
): Promise<void> {
  for await (const broadcast of connection.subscribe(inboxOf(connection.username), { durable: isDurable }))
    onMessage({ ...broadcast, topic: 'to you' })
}
