/** The client's errors. Those of a send say whether the message may have been published. */
/// <reference lib="es2022.error" preserve="true" />

import { visibleText, type NotPublishedReason, type RefusalCode } from '@jwp/protocol'

/** Messages quote topics, names and server text, and end up in logs: control characters are escaped. */
class ClientError extends Error {
  constructor(message?: string, options?: ErrorOptions) {
    super(message && visibleText(String(message)), options)
  }
}

class RefusalError extends ClientError {
  /** The machine-readable reason. Undefined if the server gave none. */
  readonly code: RefusalCode | undefined

  constructor(message?: string, options?: ErrorOptions & { readonly code?: RefusalCode | undefined }) {
    super(message, options)
    this.code = options?.code
  }
}

/** An option or argument is invalid. Nothing was done; the message names the option. */
export class BadOption extends TypeError {
  override readonly name = 'BadOption'

  constructor(message?: string, options?: ErrorOptions) {
    super(message && visibleText(String(message)), options)
  }
}

/**
 * The cluster refused the credentials. A retry can help only if `renew` threw this error, and `code` is temporary or
 * absent.
 */
export class LoginFailed extends RefusalError {
  override readonly name = 'LoginFailed'
}

/** No server accepted the login in time, or the attempt was aborted. Nothing was published; retrying is safe. */
export class NotConnected extends ClientError {
  override readonly name = 'NotConnected'
}

/** The user was not registered; the message gives the reason. */
export class RegisterFailed extends RefusalError {
  override readonly name = 'RegisterFailed'
}

/** The password is unchanged. The connection stays open. */
export class SecretNotChanged extends ClientError {
  override readonly name = 'SecretNotChanged'

  /** @param mayStill the outcome is unknown: the change may still take effect */
  constructor(
    message: string,
    readonly mayStill: boolean,
  ) {
    super(message)
  }
}

/** Another connection has resumed this session, so this one is closed. */
export class SessionTakenOver extends ClientError {
  override readonly name = 'SessionTakenOver'
}

/** The message definitely was not published: sending it again is safe. */
export class NotPublished extends ClientError {
  override readonly name: string = 'NotPublished'
}

/**
 * The cluster rejected this message, and definitely did not publish it. The connection stays open. Retrying helps only
 * once the cause in `reason` is removed.
 */
export class MessageRefused extends NotPublished {
  override readonly name = 'MessageRefused'

  /**
   * @param reason `forbidden`: no permission to publish to the topic; `no-room`: a storage limit is reached;
   * `malformed`: the message is too large; `conflict`: its `ifLast` was not the topic's retained message
   * @param cursor with `conflict`: the cursor of the topic's retained message, or null if it has none. It is undefined
   * if the server cannot tell
   */
  constructor(
    message: string,
    readonly reason: NotPublishedReason | 'conflict',
    readonly cursor?: string | null,
  ) {
    super(message)
  }
}

/** The message was sent, and the outcome is unknown: sending it again may publish it twice. */
export class MaybePublished extends RefusalError {
  override readonly name = 'MaybePublished'
}

/** The request was published, and no response arrived before the timeout or the end of the session. */
export class NotAnswered extends ClientError {
  override readonly name = 'NotAnswered'
}

/** This user has no permission to read the topics. The connection and other subscriptions are unaffected. */
export class NotAllowed extends ClientError {
  override readonly name = 'NotAllowed'
}

/** The servers repeatedly rejected this client's commands, or a server rejected a read, `consume` or a room. */
export class Refused extends RefusalError {
  override readonly name = 'Refused'
}
