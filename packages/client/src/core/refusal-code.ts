/**
 * Determines the error code with which a server rejected a request. Releases up to cc1a9ffd send no code, so it is
 * derived from their error text. No other module should do that.
 */
import { refusalCodes, type RefusalCode } from '@jwp/protocol'

/** Error texts of older servers and their codes. The first match wins. */
const releasedTexts: readonly (readonly [RegExp, RefusalCode])[] = [
  [/^not decided within/, 'outcome-unknown'],
  [/^not decided: your login has ended/, 'login-expired'],
  [/^not decided/, 'unavailable'],
  [/^this session was taken over$/, 'session-taken-over'],
  [/^unknown command /, 'unknown-command'],
  [/^the token is not good: /, 'bad-token'],
  [/^wrong secret for /, 'bad-credentials'],
  [/ is banned(?::|$)/, 'banned'],
  [/speaks TLS only/, 'tls-required'],
  [/no protocol version in common/, 'unsupported-version'],
  [/ is already registered/, 'name-taken'],
  [/cannot be registered/, 'bad-name'],
  [/ is not registered/, 'not-registered'],
  [/kept elsewhere/, 'external-accounts'],
  [/try again/, 'unavailable'],
]

export function refusalCodeOf({ code, info }: { code?: unknown; info?: unknown }): RefusalCode | undefined {
  const known = refusalCodes.find((each) => each === code)
  return known ?? releasedTexts.find(([text]) => typeof info === 'string' && text.test(info))?.[1]
}
