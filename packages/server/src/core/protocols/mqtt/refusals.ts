/** Classifies the end of an MQTT connection for the log and metrics. */
import type { RefusalCode } from '@jwp/protocol'
import type { ClientRefusal } from '../../effects.js'
import { reasons } from './packets.js'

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

/**
 * Undefined: an accepted connection ends for another reason than a protocol error.
 * @param code the broker's, if it has refused
 */
export function classify(
  reason: number,
  isAccepted: boolean,
  code: RefusalCode | undefined,
): Pick<ClientRefusal, 'code' | 'kind'> | undefined {
  if (violations.has(reason)) return { kind: 'protocol', code: 'malformed' }
  return isAccepted ? undefined : { kind: 'login', code: code ?? codes[reason] ?? 'malformed' }
}
