/** Errors that the broker throws at a protocol adapter, which reports them to its client. */
import type { NotPublishedReason, RefusalCode, RefusalSubcode } from '@jwp/protocol'

/** The client broke the protocol: its connection is closed. */
export class InvalidCommand extends Error {
  constructor(
    info: string,
    readonly code: RefusalCode = 'malformed',
    readonly subcode?: RefusalSubcode,
  ) {
    super(info)
  }
}

/** One message is rejected. The connection stays open if the protocol can report that. */
export class RefusedMessage extends InvalidCommand {
  constructor(
    info: string,
    readonly reason: NotPublishedReason,
  ) {
    super(info, reason)
  }
}

/** Part of a command, or its decoding error. The broker decides when to report that, such as after authentication. */
export type Decoded<Value> = Value | InvalidCommand

/** @throws InvalidCommand */
export function valid<Value>(decoded: Decoded<Value>): Value {
  if (decoded instanceof InvalidCommand) throw decoded
  return decoded
}
