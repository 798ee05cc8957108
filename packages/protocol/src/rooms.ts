/** Room presence: each member of a room is the retained message of `$members/ROOM/SESSION`, which only servers publish. */

const prefix = '$members/'

export const roomLimits = {
  /** The size limit for a member's state, as JSON. */
  stateBytes: 16_384,
  /** How long a client remains in a room after its connection has dropped. */
  graceMs: { default: 3_000, max: 30_000 },
} as const

/** Whether this topic or filter is under `$members/`. */
export const isMemberTopic = (name: string): boolean => name.startsWith(prefix)

/** @param member a session id, or `+` for all members */
export const memberTopicOf = (room: string, member: string): string => `${prefix}${room}/${member}`

/**
 * Extracts `ROOM` from a topic or filter of the form `$members/ROOM/SESSION`, keeping a final `/#`. Other names are
 * returned unchanged.
 */
export function roomOf(name: string): string {
  if (!isMemberTopic(name)) return name
  return name.slice(prefix.length, name.endsWith('/#') ? undefined : name.lastIndexOf('/'))
}
