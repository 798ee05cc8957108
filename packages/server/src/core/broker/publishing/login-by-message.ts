/** A client that has just registered may publish at once: the credentials in its message log it in. */
import type { Outbox } from '../../outbox.js'
import type { Commit } from '../../replication/log/commit.js'
import type { CommandOf } from '../commands.js'
import type { Streams } from '../delivery/streams.js'
import type { Capacity } from '../placement/capacity.js'
import type { PresenceTracker } from '../presence/presence-tracker.js'
import type { ConnectionUsage } from '../quotas/connection-usage.js'
import { heapCosts } from '../quotas/heap-costs.js'
import type { ClientState } from '../sessions/client-state.js'
import type { Decisions } from '../sessions/decisions.js'
import type { Sessions } from '../sessions/sessions.js'
import type { Publishing } from './publishing.js'

export interface LoginByMessageNeeds {
  readonly publishing: Pick<Publishing, 'finish' | 'publish'>
  readonly capacity: Pick<Capacity, 'ask'>
  readonly connectionUsage: Pick<ConnectionUsage, 'loggedIn'>
  readonly decisions: Pick<Decisions, 'end' | 'nextLines'>
  readonly streams: Pick<Streams, 'join'>
  readonly tracker: Pick<PresenceTracker, 'arrive'>
  readonly commit: Pick<Commit, 'applied'>
  readonly sessions: Pick<Sessions, 'close'>
  readonly outbox: Pick<Outbox, 'refused' | 'sendToClient'>
}

export const logsIn = (
  { member, registered }: ClientState,
  { username, secret }: CommandOf<'publish'>,
): boolean =>
  member === undefined &&
  registered !== undefined &&
  username === registered.username &&
  secret === registered.secret

/** @throws InvalidCommand */
export function loginByMessage(
  needs: LoginByMessageNeeds,
  client: ClientState,
  command: CommandOf<'publish'>,
): void {
  const { publishing, capacity, decisions, streams, tracker, commit, outbox, sessions } = needs
  const member = client.registered!
  // Admission may take a while: an invalid message is rejected now.
  publishing.finish(member, command)
  capacity.ask({
    client,
    replaces: undefined,
    admit: () => {
      decisions.end(client)
      needs.connectionUsage.loggedIn(
        client.id,
        member.username,
        heapCosts.connection + heapCosts.login(member),
      )
      client.member = member
      client.registered = undefined
      streams.join(client.id, { format: 'plain', after: commit.applied })
      tracker.arrive(client, member.username)
      publishing.publish(client, command)
      decisions.nextLines(client)
    },
    // A plain client does not resend this message after a redirect.
    sendOn: () => {
      client.member = member
      publishing.publish(client, command)
    },
    refuse: (why) => {
      const info = `${why}; the message was not sent`
      outbox.sendToClient(client.id, { command: 'AUTHENTICATION_FAIL', info, code: 'unavailable' })
      outbox.refused(client, { kind: 'login', code: 'unavailable', info, username: member.username })
      sessions.close(client)
    },
  })
}
