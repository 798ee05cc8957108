/**
 * The member `retain` of a delivered line. It follows `command`, because released clients find the position of an
 * unreadable line by a fixed list of members at its end.
 */
import type { RetainMark } from '@jwp/protocol'

/** The text that replaces the start of a stored line, up to `firstMemberAt`. */
export const openingWith = (retain: RetainMark): string =>
  `{"command":"ACTIVITY_BROADCAST","retain":"${retain}",`
