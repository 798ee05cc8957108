/** Converts the client flags into login settings, reading secrets and certificates from their files. */
import { statSync } from 'node:fs'
import type { ClientTls } from '@jwp/client'
import type { Settings } from '@jwp/protocol/options'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { loginOptions, type portOption } from '../../shared/options/login-options.js'
import { givenSecret } from '../../shared/secrets/given-secret.js'
import { readPem } from '../../shared/secrets/tls-files.js'
import type { LoginSettings } from './log-in.js'

/** @throws CliFailure when a file cannot be used */
export function loginFromFlags(
  {
    host,
    port,
    username,
    device,
    tls,
    tlsCaFile,
    tlsCertFile,
    tlsKeyFile,
  }: Settings<typeof loginOptions & typeof portOption>,
  flags: Readonly<Record<string, unknown>>,
): Pick<LoginSettings, 'server' | 'username' | 'secret' | 'token' | 'device' | 'tls' | 'rereadTls'> {
  const token = givenSecret(loginOptions.token, flags)
  const hasSecret = username !== undefined && token === undefined
  if (device !== undefined && (username ?? token ?? tlsCertFile) === undefined)
    throw CliFailure.usage('--device needs a user', 'add -u <name>, a token or --tls-cert')
  const paths = [tlsCaFile, tlsCertFile, tlsKeyFile].filter((path) => path !== undefined)
  const readTls = (): ClientTls => ({
    ...(tlsCaFile !== undefined && { ca: readPem(tlsCaFile) }),
    ...(tlsCertFile !== undefined && {
      cert: readPem(tlsCertFile),
      key: readPem(tlsKeyFile!, { isKey: true }),
    }),
  })
  return {
    server: { hostname: host, port },
    username,
    secret: hasSecret ? givenSecret(loginOptions.secret, flags) : undefined,
    // Reread the token at each login, because its file may have been renewed.
    token: token === undefined ? undefined : () => givenSecret(loginOptions.token, flags) ?? token,
    device,
    tls: tls || paths.length > 0 ? readTls() : undefined,
    // Reread the TLS files only if all are regular files, because a pipe can be read only once.
    rereadTls: paths.length > 0 && paths.every((path) => statSync(path).isFile()) ? readTls : undefined,
  }
}
