/** Why a login or a registration failed, and what to do about it. The words are the servers'. */
import { LoginFailed, Refused, RegisterFailed } from '@jwp/client'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'

/** The user name and secret, as far as they were given. */
export interface Who {
  readonly username: string | undefined
  /** Chosen for them, and not shown yet. */
  readonly newSecret: string | undefined
}

/** What was thrown, as a failure that a user can read; what is none of ours as it is. */
export function explainLogin(error: unknown, who: Who): unknown {
  const isOurs = error instanceof RegisterFailed || error instanceof LoginFailed || error instanceof Refused
  if (!isOurs) return error
  const { message } = error
  if (message.includes('speaks TLS only')) {
    return new CliFailure(message.replace(/^[A-Z_]+: /, ''), {
      advice: "pass the cluster's CA as --tls-ca <file>, or --tls if the system trusts it",
      exitCode: exitCodes.refused,
    })
  }
  if (message.includes('no protocol version in common')) {
    return new CliFailure(message, {
      advice: "upgrade the servers, or use a client of the server's JWP version",
      exitCode: exitCodes.refused,
    })
  }
  if (error instanceof Refused) {
    return new CliFailure(`that port does not accept logins: ${message}`, {
      advice: "pass a server's port as -rp; jwp tree lists local servers",
      exitCode: exitCodes.refused,
    })
  }
  const advice = error instanceof RegisterFailed ? afterRegister(message, who) : afterLogin(message, who)
  return new CliFailure(message, { advice, exitCode: exitCodes.refused })
}

function afterRegister(message: string, { username, newSecret }: Who): string {
  if (message.includes('is already registered'))
    return `log in with -u ${username} -s <password> if you are ${username}, or choose another name (-u)`
  // No one else knows the secret that was made up.
  if (/may (have been|still become) registered/.test(message))
    return `-u ${username} -s ${newSecret}; if that user is not registered, retry with only -u ${username}`
  if (message.includes('cannot be registered')) return 'choose another name (-u)'
  if (message.includes('kept elsewhere'))
    return `-u ${username} -s <password> with your external password, or --token-file <file>`
  if (message.includes('try again')) return 'retry later'
  return 'retry; jwp tree shows the state of the cluster'
}

function afterLogin(message: string, { username }: Who): string {
  if (message.includes(' is banned')) return "contact the cluster's operator"
  if (message.includes('cannot be registered')) return 'pass the name exactly as registered (-u)'
  if (message.includes('is not registered'))
    return `check the spelling, or register with jwp client -u ${username} and no password`
  if (message.includes('try again')) return 'retry later'
  if (message.includes('is banned')) return "contact the cluster's operator"
  // Without a name it was a token, whatever words its issuer has for it.
  if (username === undefined || message.includes('token is not good'))
    return 'get a new token (--token-file, JWP_CLIENT_TOKEN)'
  return `pass the password shown when ${username} was registered (-s), or choose another name (-u)`
}
