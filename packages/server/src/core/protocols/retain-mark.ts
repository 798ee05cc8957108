/**
 * Adds the JSON field `retain` to a delivered message. It goes directly after `command`, not at the end: released
 * clients recover the log position of an unparsable line by matching a fixed sequence of fields at its end.
 */
import type { RetainMark } from '@jwp/protocol'

/** The opening of a message's JSON with the `retain` field. It replaces the stored text up to `firstMemberAt`. */
export const openingWith = (retain: RetainMark): string =>
  `{"command":"ACTIVITY_BROADCAST","retain":"${retain}",`
