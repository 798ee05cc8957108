/** Errors that the broker throws at a protocol adapter, which reports them to its client. */
import type { NotPublishedReason, RefusalCode } from '@jwp/protocol'

/** The client broke the protocol: its connection is closed. */
export class InvalidCommand extends Error {
  constructor(
    info: string,
    readonly code: RefusalCode = 'malformed',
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
