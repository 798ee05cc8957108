/** Every command names a server by `-rh` and `-rp`. Some also take it as an argument. */
import { defaultHost, defaultServerPort } from '@jwp/protocol/options'
import { CliFailure } from '../failure/cli-failure.js'

/** As `host:port`, or the argument as it was typed. Undefined: none is named. @throws CliFailure when both are given */
export function namedServer(
  argument: string | undefined,
  { host, port }: { readonly host: string; readonly port: number | undefined },
): string | undefined {
  if (port === undefined && host === defaultHost) return argument
  if (argument !== undefined)
    throw CliFailure.usage('name the server either by the argument or by -rh and -rp, not both')
  return `${/^[^[].*:/.test(host) ? `[${host}]` : host}:${port ?? defaultServerPort}`
}
