/** Every command names a server by `-rh` and `-rp`. Some also take it as an argument. */
import { defaultHost, defaultServerPort } from '@jwp/protocol/options'
import { isFromContext, overrideAddress } from '../context/active-context.js'
import { CliFailure } from '../failure/cli-failure.js'

/**
 * Returns `-rh` and `-rp` as `host:port`, or else the argument, which may be undefined. The argument overrides a
 * context.
 * @throws CliFailure if both are given
 */
export function namedServer(
  argument: string | undefined,
  { host, port }: { readonly host: string; readonly port: number | undefined },
): string | undefined {
  if (!isTyped(host, port) && (argument !== undefined || (port === undefined && host === defaultHost))) {
    if (argument !== undefined) overrideAddress(argument)
    return argument
  }
  if (argument !== undefined)
    throw CliFailure.usage('name the server either by the argument or by -rh and -rp, not both')
  return `${/^[^[].*:/.test(host) ? `[${host}]` : host}:${port ?? defaultServerPort}`
}

/** Whether the command line itself names one server, by the argument or by `-rh` and `-rp`. A context does not. */
export const namesServer = (
  argument: string | undefined,
  { host, port }: { readonly host: string; readonly port: number | undefined },
): boolean => argument !== undefined || isTyped(host, port)

const isTyped = (host: string, port: number | undefined): boolean =>
  (port !== undefined && !isFromContext('rp')) || (host !== defaultHost && !isFromContext('rh'))
