/** Every command names a server by `-rh` and `-rp`. Some also take it as an argument. */
import { defaultHost, defaultServerPort } from '@jwp/protocol/options'
import { CliFailure } from '../failure/cli-failure.js'

/**
 * Returns `-rh` and `-rp` as `host:port`, or else the argument, which may be undefined.
 * @throws CliFailure if both are given
 */
export function namedServer(
  argument: string | undefined,
  { host, port }: { readonly host: string; readonly port: number | undefined },
): string | undefined {
  if (port === undefined && host === defaultHost) return argument
  if (argument !== undefined)
    throw CliFailure.usage('name the server either by the argument or by -rh and -rp, not both')
  return `${/^[^[].*:/.test(host) ? `[${host}]` : host}:${port ?? defaultServerPort}`
}
