/** A member of the chat's room, which also watches it. */
import type { Connection } from '@jwp/client'
import { roomGraceMs } from '#support/rehearsal/limits.js'
import { record } from './harness.js'

export async function joinRoom(connection: Connection, name: string): Promise<void> {
  const room = connection.presence('chat/room', { graceMs: roomGraceMs })
  const recordMembers = (): void =>
    record(name, { saw: 'room', users: [...room.members.values()].map(({ user }) => String(user)) })
  room.on('change', recordMembers)
  await room.set({})
  await room.ready
  recordMembers()
}
