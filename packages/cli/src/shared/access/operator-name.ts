/** The author recorded for an operator's change: user@host by default, with the uid if a container has no username. */
import { hostname, userInfo } from 'node:os'

/** @param given the name from the command line, if any */
export function operatorName(given: string | undefined): string {
  return given ?? `${usernameHere()}@${hostname()}`
}

function usernameHere(): string {
  try {
    return userInfo().username
  } catch {
    return `uid ${process.getuid?.() ?? ''}`.trim()
  }
}
