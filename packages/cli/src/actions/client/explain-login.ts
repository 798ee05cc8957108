/** Why a login or a registration failed, and what to do about it. */
import { LoginFailed, Refused, RegisterFailed, type RefusalCode } from '@jwp/client'
import { CliFailure } from '../../shared/failure/cli-failure.js'

/** The credentials used in the failed attempt. */
export interface Credentials {
  readonly username: string | undefined
  /** A password generated for a new user, which has not been printed yet. */
  readonly newSecret: string | undefined
  readonly hasCertificate?: boolean
}

/** Converts a login or registration error into a CliFailure with advice. Other errors are returned unchanged. */
export function explainLogin(error: unknown, credentials: Credentials): unknown {
  const isOurs = error instanceof RegisterFailed || error instanceof LoginFailed || error instanceof Refused
  if (!isOurs) return error
  const { message, code } = error
  if (code === 'tls-required') {
    return CliFailure.refused(
      message.replace(/^[A-Z_]+: /, ''),
      "pass the cluster's CA as --tls-ca <file>, or --tls if the system trusts it",
    )
  }
  if (code === 'unsupported-version') {
    return CliFailure.refused(message, "upgrade the servers, or use a client of the server's JWP version")
  }
  if (error instanceof Refused) {
    return CliFailure.refused(
      `that port does not accept logins: ${message}`,
      "pass a server's port as -rp; jwp tree lists local servers",
    )
  }
  const advice =
    error instanceof RegisterFailed ? afterRegister(code, credentials) : afterLogin(code, credentials)
  return CliFailure.refused(message, advice)
}

function afterRegister(code: RefusalCode | undefined, { username, newSecret }: Credentials): string {
  if (code === 'name-taken')
    return `log in with -u ${username} -s <password> if you are ${username}, or choose another name (-u)`
  // The registration may have succeeded, so show the generated password, which would otherwise be lost.
  if (code === 'outcome-unknown')
    return `-u ${username} -s ${newSecret}; if that user is not registered, retry with only -u ${username}`
  if (code === 'bad-name') return 'choose another name (-u)'
  if (code === 'forbidden')
    return `log in with -u ${username} -s <password>, or ask an operator to run jwp users add ${username}`
  if (code === 'external-accounts')
    return `-u ${username} -s <password> with your external password, or --token-file <file>`
  if (code === 'unavailable') return 'retry later'
  return 'retry; jwp tree shows the state of the cluster'
}

function afterLogin(code: RefusalCode | undefined, { username, hasCertificate }: Credentials): string {
  if (code === 'banned') return "contact the cluster's operator"
  if (code === 'not-logged-in') return 'log in with -u <name> -s <password>, --token-file or --tls-cert'
  if (hasCertificate === true && (code === 'bad-credentials' || code === 'bad-name'))
    return "pass a valid certificate from the server's --client-ca as --tls-cert, without -u or a token"
  if (code === 'bad-name') return 'pass the name exactly as registered (-u)'
  if (code === 'not-registered')
    return `check the spelling, or register with jwp client -u ${username} and no password`
  if (code === 'unavailable') return 'retry later'
  // A login without a username used a token, whichever refusal code came back.
  if (username === undefined || code === 'bad-token')
    return 'get a new token (--token-file, JWP_CLIENT_TOKEN)'
  return `pass the password shown when ${username} was registered (-s), or choose another name (-u)`
}
