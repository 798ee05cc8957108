/** Decodes the commands of room presence. */
import { utf8Length, type Platform } from '@jwp/protocol'
import { roomLimits, whyNoRoom } from '@jwp/protocol/internal'
import type { Command, RoomRequest } from '../../broker/common/commands.js'
import { InvalidCommand } from '../../broker/common/invalid-command.js'
import { attempt, type Fields } from '../arguments.js'
import { isCount, payloadOf } from './command-shapes.js'

/** @throws InvalidCommand */
export function roomCommandOf(name: 'JOIN_ROOM' | 'LEAVE_ROOM', fields: Fields, platform: Platform): Command {
  const { id } = fields
  if (!isCount(id)) throw new InvalidCommand(`the id of ${name} must be a whole number, 0 or more`)
  const requestOf = ({ topic }: Fields): RoomRequest => {
    const whyNot = whyNoRoom(topic)
    if (whyNot !== undefined) throw new InvalidCommand(whyNot)
    return { room: topic as string, payload: name === 'JOIN_ROOM' ? memberOf(fields, platform) : undefined }
  }
  return { type: 'room', id, request: attempt(requestOf, fields) }
}

/** Encodes a room member's payload. The grace period comes first, so that servers find it without parsing the state. */
function memberOf({ graceMs, state = {} }: Fields, platform: Platform): Uint8Array {
  const { stateBytes, graceMs: limits } = roomLimits
  if (graceMs !== undefined && !(isCount(graceMs) && graceMs <= limits.max))
    throw new InvalidCommand(`graceMs must be a whole number from 0 to ${limits.max}`)
  if (utf8Length(JSON.stringify(state)) > stateBytes)
    throw new InvalidCommand(`a member's state has at most ${stateBytes} bytes`)
  const payload = payloadOf({ activity: { graceMs, state } }, platform)
  if (payload.length === 0) throw new InvalidCommand("a member's state is nested too deeply")
  return payload
}
