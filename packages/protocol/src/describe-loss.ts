/** Describes message losses, for both the server's log and `jwp doctor`. */
import type { LossStatus } from './server-messages.js'

const kinds: Readonly<Record<string, (count: string) => string>> = {
  pending: (count) => `dropped up to ${count} that a backlog, session or group waited for`,
  history: (count) => `evicted up to ${count} that a retention policy should keep`,
  jobs: (count) => `wrote off up to ${count} as missed jobs`,
  retained: (count) => `delivered ${count} that it could not retain`,
}

const causes: Readonly<Record<string, readonly [why: string, remedy: string]>> = {
  'backlog-bytes': ['a backlog exceeded --backlog-bytes', 'raise --backlog-bytes, or consume faster'],
  'backlog-age': [
    'they were older than --backlog-age',
    'raise --backlog-age, or delete unused sessions and groups',
  ],
  'history-full': [
    'the history was full',
    'raise --history-bytes, or the heap if the quota history-topics is nearly full, or shorten a policy: jwp retention list',
  ],
  'disk-low': ['the disk was nearly full', 'free disk space, or lower --history-min-free'],
  damage: ['a history file was damaged', 'check the disk; other servers supply what they have'],
  purge: ['an operator purged them', 'nothing, if that was intended: jwp log --admin'],
  quota: [
    'a quota was full',
    'free or raise the quota that is full (jwp usage), or give each user at most 16 devices',
  ],
  'not-found': [
    'no reachable server had them',
    'see why they were dropped, in other findings or in the logs; start any absent server',
  ],
}

export const lossCauses: readonly string[] = Object.keys(causes)

/** A newer server may name other kinds and causes. */
export function describeLoss({ kind, cause, count }: Omit<LossStatus, 'agoMs'>): {
  what: string
  why: string
  remedy: string
} {
  const messages = count === 1 ? '1 message' : `${count} messages`
  const [why, remedy] = Object.hasOwn(causes, cause) ? causes[cause]! : [cause, "see the server's log"]
  return { what: Object.hasOwn(kinds, kind) ? kinds[kind]!(messages) : `lost ${messages}`, why, remedy }
}
