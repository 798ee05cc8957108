/** Logins by client certificate. The shell has verified it; its common name is the user. */
import { anonymous, maxUsernameBytes, refusal, utf8Length, type Refusal } from '@jwp/protocol'
import type { ClientState, Member } from '../common/client-state.js'
import type { Directory } from '../accounts/directory.js'
import type { LoginCredentials } from '../common/login-request.js'
import { whyNoName } from '../accounts/name-rules.js'
import { externalAccountId } from '../accounts/external-user.js'

/**
 * The user that the client's certificate identifies, a refusal, or undefined if the login does not use a certificate.
 */
export function memberByCertificate(
  { certificate, openedMs }: Pick<ClientState, 'certificate' | 'openedMs'>,
  { username, secret, token }: LoginCredentials,
  directory: Pick<Directory, 'find'>,
): Member | Refusal | undefined {
  if (certificate === undefined) return undefined
  if ('flaw' in certificate) {
    const hasCredentials = secret !== undefined || token !== undefined
    if (hasCredentials || (!certificate.isForLogin && username === anonymous)) return undefined
    return refusal('bad-credentials', certificate.flaw)
  }
  const { name, validMs } = certificate
  if (utf8Length(name) > maxUsernameBytes || whyNoName(name) !== undefined)
    return refusal(
      'bad-name',
      `the client certificate's common name is not a valid user name: ${name.slice(0, maxUsernameBytes)}`,
    )
  if (username !== '' && username !== anonymous && username !== name)
    return refusal('bad-credentials', `the client certificate is for ${name}, not ${username}`)
  // Refuse rather than ignore the token, since it may restrict the client's permissions.
  if (token !== undefined)
    return refusal('bad-credentials', 'log in with either a client certificate or a token, not both')
  const account = directory.find(name)?.account ?? externalAccountId
  return { username: name, secret, verifier: undefined, account, rules: [], untilMs: openedMs + validMs }
}
