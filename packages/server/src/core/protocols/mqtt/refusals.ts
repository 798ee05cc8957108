/** Maps the broker's refusal codes to MQTT's reason codes, and back for the log and metrics. */
import type { RefusalCode } from '@jwp/protocol'
import type { DisconnectReason } from '@jwp/protocol/internal'
import type { ClientRefusal } from '../../broker/common/client-outbox.js'
import type { Cause } from '../../broker/common/session-listener.js'
import { reasons } from './packets.js'

export interface Rejection {
  readonly reason: number
  readonly info: string
  /** For a message: it was published, but could not be retained. */
  readonly isDelivered?: boolean
  /** For a message: it is refused by closing the connection. */
  readonly endsConnection?: boolean
  /** For a CONNECT: trying again will not help soon, whatever the reason code. */
  readonly isLasting?: boolean
  /** For a connection: why it ends, if the reason code is ambiguous. */
  readonly cause?: DisconnectReason
}

const reasonsByCode: Partial<Record<RefusalCode, number>> = {
  unavailable: reasons.unavailable,
  'outcome-unknown': reasons.unavailable,
  'bad-credentials': reasons.badCredentials,
  'bad-token': reasons.badCredentials,
  'not-registered': reasons.badCredentials,
  'bad-name': reasons.badCredentials,
  banned: reasons.banned,
  'group-deleted': reasons.administrativeAction,
  kicked: reasons.administrativeAction,
  'no-room': reasons.quotaExceeded,
  malformed: reasons.tooLarge,
}

export const reasonFor = (code: RefusalCode | undefined): number =>
  (code && reasonsByCode[code]) ?? reasons.notAuthorized

/** The reasons that say nothing against the CONNECT itself, so that the same one may be accepted later. */
const temporaryReasons: ReadonlySet<number> = new Set([
  reasons.unspecified,
  reasons.unavailable,
  reasons.shuttingDown,
  reasons.takenOver,
  reasons.quotaExceeded,
  reasons.administrativeAction,
])

/** These end a login that has already succeeded. Only the client's next login shows whether it is still welcome. */
const endsOfLogin: ReadonlySet<RefusalCode | undefined> = new Set<RefusalCode>([
  'login-expired',
  'password-changed',
  'name-taken',
  'session-taken-over',
  'messages-missed',
])

/**
 * Whether a client that has no CONNACK yet should try again. It then gets a closed socket instead of a refusal, because
 * MQTT.js never reconnects after a refusing CONNACK, whatever its reason code.
 */
export const mayRetryConnect = (reason: number, code: RefusalCode | undefined): boolean =>
  temporaryReasons.has(reason) || endsOfLogin.has(code)

const violations: ReadonlySet<number> = new Set([
  reasons.malformed,
  reasons.protocolError,
  reasons.badFilter,
  reasons.badTopic,
  reasons.receiveMaximumExceeded,
  reasons.badTopicAlias,
  reasons.tooLarge,
])

const codes: Readonly<Record<number, RefusalCode>> = {
  [reasons.unsupportedVersion]: 'unsupported-version',
  [reasons.badCredentials]: 'bad-credentials',
  [reasons.badAuthenticationMethod]: 'bad-credentials',
  [reasons.notAuthorized]: 'forbidden',
  [reasons.unspecified]: 'unavailable',
  [reasons.unavailable]: 'unavailable',
  [reasons.takenOver]: 'session-taken-over',
  [reasons.quotaExceeded]: 'no-room',
}

const causes: Readonly<Record<number, DisconnectReason>> = {
  [reasons.keepAliveTimeout]: 'keep-alive-timeout',
  [reasons.takenOver]: 'taken-over',
  [reasons.quotaExceeded]: 'quota-exceeded',
  [reasons.shuttingDown]: 'server-shutdown',
  [reasons.notAuthorized]: 'login-ended',
}

/** The disconnect cause to report for a rejection that closes the connection. */
export const causeOfRejection = ({ reason, info, cause }: Rejection): Cause => ({
  reason: cause ?? causes[reason] ?? (violations.has(reason) ? 'protocol-error' : 'server-unavailable'),
  info: reason === reasons.keepAliveTimeout ? undefined : info,
})

/**
 * Classifies a refusal for logs and metrics. Returns undefined if an accepted connection ends without a protocol error.
 * @param code the broker's refusal code, if any
 */
export function classify(
  reason: number,
  isAccepted: boolean,
  code: RefusalCode | undefined,
): Pick<ClientRefusal, 'code' | 'kind'> | undefined {
  if (violations.has(reason)) return { kind: 'protocol', code: 'malformed' }
  return isAccepted ? undefined : { kind: 'login', code: code ?? codes[reason] ?? 'malformed' }
}
