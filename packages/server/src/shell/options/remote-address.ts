/** Resolves the address and secret of the server to join. */
import { asServerName, isLoopbackHost, type Address } from '@jwp/protocol'
import { fileKeyOf, findFormerSecret, findSecret } from '../runtime-folder/local-servers.js'
import { CannotStart, type RemoteServer } from './server-process-options.js'

/**
 * @param mayBeDown there are stored contacts to fall back on, so the secret of a stopped server will do
 * @throws CannotStart if no secret is found
 */
export function addressOfRemote(
  { host, port, secret }: RemoteServer,
  { mayBeDown }: { mayBeDown: boolean },
): Address {
  const local = isLoopbackHost(host)
  const known =
    secret ??
    (local ? findSecret(port, host) : undefined) ??
    (local && mayBeDown
      ? (findFormerSecret(fileKeyOf(port, host)) ?? findFormerSecret(String(port)))
      : undefined)
  if (known === undefined) {
    const hint = isLoopbackHost(host)
      ? `no local server of this user is running on port ${port} (or it is still starting)`
      : 'the secret of a remote server is not in the runtime folder'
    throw new CannotStart(
      'secret-missing',
      `cannot join ${host}:${port}: ${hint}; start it first, or give its secret (-s)`,
    )
  }
  return { name: asServerName(`${host}:${port}`), host, port, secret: known }
}
