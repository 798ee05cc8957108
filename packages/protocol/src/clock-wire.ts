/**
 * Encodes and validates the messages between a root and a clock. They switch to a fixed binary layout
 * after the first answer.
 */
import { countAt, expectLength, finiteAt, MalformedBytes, viewOf } from './byte-reader.js'
import { writerUpTo, written } from './byte-writer.js'
import type { ClockMessage, ClockMessageType } from './clock-messages.js'
import { PackedMessage } from './packed-message.js'
import { count, finite, MalformedMessage, maybe, port, record, text, type Check } from './shape.js'
import { highestInCommon, noVersionInCommon, clockProtocolVersions, versionRangeFrom } from './versions.js'

/** The peer supports no protocol version that this side does. The message is human-readable. */
export class ForeignVersion extends MalformedMessage {}

const checks: Readonly<Record<ClockMessageType, Check<object>>> = {
  // Only non-numbers are rejected here. The clock's core refuses invalid counts with an explanation.
  TIME: record({ nonce: count, count: finite, atLeast: finite }),
  GRANT: record({ nonce: count, start: count, count }),
  TIME_REFUSED: record({ nonce: count, info: text(4_096) }),
  NOT_LEADER: record({ nonce: count, leader: maybe(record({ host: text(256), port })) }),
}

/** The first byte of a packed message. */
const tags = { TIME: 1, GRANT: 2 } as const
const packedBytes = 25

/** Whether to send packed messages to a peer, judging by its last message. */
export function speaksPackedClock(raw: unknown): boolean {
  if (raw instanceof Uint8Array) return true
  const { type } = (raw ?? {}) as Readonly<Record<string, unknown>>
  // Only a clock's answer can switch the link to packed messages. A request that is not packed gets an answer that is
  // not packed either.
  return type === 'GRANT' || type === 'NOT_LEADER'
}

/** Packs TIME or GRANT for a link that has agreed on a version. All other messages use `clockMessageToWire`. */
export function packClockMessage(
  message: Extract<ClockMessage, { readonly type: 'TIME' | 'GRANT' }>,
): PackedMessage {
  const isQuestion = message.type === 'TIME'
  const view = writerUpTo(packedBytes)
  view.setUint8(0, isQuestion ? tags.TIME : tags.GRANT)
  view.setFloat64(1, message.nonce, true)
  view.setFloat64(9, isQuestion ? message.count : message.start, true)
  view.setFloat64(17, isQuestion ? message.atLeast : message.count, true)
  return new PackedMessage([written(packedBytes)])
}

/** A request carries the versions that its sender supports, and an answer the agreed one. */
export function clockMessageToWire(message: ClockMessage): Readonly<Record<string, unknown>> {
  if (message.type === 'TIME') return { ...message, versions: clockProtocolVersions }
  return { ...message, version: clockProtocolVersions[1] }
}

/** @throws MalformedMessage, ForeignVersion */
export function clockMessageFromWire(raw: unknown): ClockMessage {
  if (raw instanceof Uint8Array) return unpackClockMessage(raw)
  const type = (raw as { type?: unknown } | null | undefined)?.type
  if (typeof type !== 'string' || !Object.hasOwn(checks, type))
    throw new MalformedMessage('not a message of the clock protocol')
  checkVersion(raw as Readonly<Record<string, unknown>>, type)
  return { ...checks[type as ClockMessageType](raw, type), type } as ClockMessage
}

function unpackClockMessage(bytes: Uint8Array): ClockMessage {
  try {
    const tag = bytes[0]
    if (tag !== tags.TIME && tag !== tags.GRANT)
      throw new MalformedBytes('not a message of the clock protocol')
    expectLength(bytes, packedBytes)
    const view = viewOf(bytes)
    const nonce = countAt(view, 1)
    return tag === tags.TIME
      ? { type: 'TIME', nonce, count: finiteAt(view, 9), atLeast: finiteAt(view, 17) }
      : { type: 'GRANT', nonce, start: countAt(view, 9), count: countAt(view, 17) }
  } catch (error) {
    if (error instanceof MalformedBytes) throw new MalformedMessage(error.message)
    throw error
  }
}

function checkVersion({ versions, version }: Readonly<Record<string, unknown>>, type: string): void {
  // A refusal is only text, and is valid in every version.
  if (type === 'TIME_REFUSED') return
  const theirs = versionRangeFrom(type === 'TIME' ? versions : version)
  if (theirs !== undefined && highestInCommon(clockProtocolVersions, theirs) !== undefined) return
  const [us, them] = type === 'TIME' ? ['this clock', 'the server'] : ['this server', 'the clock']
  throw new ForeignVersion(noVersionInCommon(us, clockProtocolVersions, them, theirs))
}
