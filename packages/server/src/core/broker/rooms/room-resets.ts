/** A truncation or a snapshot changes members without a message, so watchers must fetch them again. */
import type { LogProjection } from '../../replication/services.js'
import type { SessionParts } from '../sessions/parts.js'
import type { MemberRows } from './member-rows.js'

type RoomResetsNeeds = Pick<SessionParts, 'outbox' | 'sessions'> & {
  readonly memberRows: Pick<MemberRows, 'revision'>
}

/** @returns projections to list directly before and after the retained messages */
export function roomResets({
  outbox,
  sessions,
  memberRows,
}: RoomResetsNeeds): [LogProjection, LogProjection] {
  let revision = 0
  const before = (): void => void (revision = memberRows.revision)
  const after = (): void => {
    if (revision === memberRows.revision) return
    for (const { id, features } of sessions.all())
      if (features.joinsRooms) outbox.sendToClient(id, { type: 'rooms-reset' })
  }
  return [
    { truncateTo: before, restart: before },
    { truncateTo: after, restart: after },
  ]
}
