/** What can go wrong, and whether a message may have been published all the same. */

import { visibleText, type NotPublishedReason, type RefusalCode } from '@jwp/protocol'

/** Messages quote topics, names and server text, and end up in logs: control characters are escaped. */
class ClientError extends Error {
  constructor(message?: string, options?: ErrorOptions) {
    super(message && visibleText(String(message)), options)
  }
}

class RefusalError extends ClientError {
  /** The reason, for programs. Undefined: no server gave one. */
  readonly code: RefusalCode | undefined

  constructor(message?: string, options?: ErrorOptions & { readonly code?: RefusalCode | undefined }) {
    super(message, options)
    this.code = options?.code
  }
}

/** An option of `connect`, `register`, `send` or `close` makes no sense. Nothing was done; the message names the option. */
export class BadOption extends TypeError {
  override readonly name = 'BadOption'

  constructor(message?: string, options?: ErrorOptions) {
    super(message && visibleText(String(message)), options)
  }
}

/** The cluster refused the credentials. Trying again helps only after `renew`, if `code` is temporary or absent. */
export class LoginFailed extends RefusalError {
  override readonly name = 'LoginFailed'
}

/**
 * No server has let this client in in time, or the attempt was aborted. Nothing was published; trying again is safe.
 */
export class NotConnected extends ClientError {
  override readonly name = 'NotConnected'
}

/** The name was not registered; the message tells why. */
export class RegisterFailed extends RefusalError {
  override readonly name = 'RegisterFailed'
}

/** The secret is what it was. The connection goes on. */
export class SecretNotChanged extends ClientError {
  override readonly name = 'SecretNotChanged'

  /** @param mayStill the network has not decided yet: from some moment on the new one may count */
  constructor(
    message: string,
    readonly mayStill: boolean,
  ) {
    super(message)
  }
}

/** Another program goes on with this session; this one has ended. */
export class SessionTakenOver extends ClientError {
  override readonly name = 'SessionTakenOver'
}

/** The message surely was not published: sending it again is safe. */
export class NotPublished extends ClientError {
  override readonly name: string = 'NotPublished'
}

/**
 * The servers refuse this message, and surely have not published it. The connection goes on with others. Sending the
 * same again helps only when what `reason` names has changed.
 */
export class MessageRefused extends NotPublished {
  override readonly name = 'MessageRefused'

  /**
   * @param reason `forbidden`: no permission to publish there; `no-room`: servers retain no more; `malformed`: the
   * message is too big
   */
  constructor(
    message: string,
    readonly reason: NotPublishedReason,
  ) {
    super(message)
  }
}

/** The message was sent, and what became of it is unknown: sending it again may publish it twice. */
export class MaybePublished extends ClientError {
  override readonly name = 'MaybePublished'
}

/** The request was published, and no answer has come, or none can come any more. */
export class NotAnswered extends ClientError {
  override readonly name = 'NotAnswered'
}

/** This user may not read what a subscription is for. The connection and other subscriptions go on. */
export class NotAllowed extends ClientError {
  override readonly name = 'NotAllowed'
}

/** The servers refused what this client says, again and again; or this server cannot answer `history`. */
export class Refused extends RefusalError {
  override readonly name = 'Refused'
}
