/**
 * Sets fallbacks for HOME and SHELL if the uid has no account, as in many containers. Otherwise Node throws when
 * libraries look them up while loading. The home folder is that of Debian's `nobody` user.
 */
import { homedir, userInfo } from 'node:os'

export function setAccountFallbacks(): void {
  if (!works(homedir)) process.env['HOME'] = '/nonexistent'
  if (process.env['SHELL'] === undefined && !works(userInfo)) process.env['SHELL'] = '/bin/sh'
}

function works(ask: () => unknown): boolean {
  try {
    ask()
    return true
  } catch {
    return false
  }
}
