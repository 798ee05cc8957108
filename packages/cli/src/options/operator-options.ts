/** What the commands that query or change a running cluster share: the server, the credentials and TLS. */
import type { TlsIdentity } from '@jwp/lines'
import { defineOptions, secretText, text, type Option, type Options } from '@jwp/protocol/options'
import { remoteOptions } from '@jwp/server/options'
import { settingsOf, type FlagValues } from '../flags/flags-from.js'
import type { SecretOption } from '../secrets/given-secret.js'
import { tlsOptions } from './tls-options.js'

export const operatorOptions = defineOptions({
  port: {
    flag: remoteOptions.port.flag,
    singleDash: true,
    kind: remoteOptions.port.kind,
    otherwise: 'the first local server in the runtime folder',
    help: 'Port of any server; changes apply cluster-wide',
  },
  host: { ...remoteOptions.host, help: 'Host of that server' },
  operatorToken: {
    flag: 'operator-token',
    kind: secretText('<token>'),
    env: 'JWP_OPERATOR_TOKEN',
    file: 'operator-token-file',
    otherwise: 'from the runtime folder',
    help: 'Operator token of the server',
  },
  as: {
    flag: 'as',
    kind: text('<name>'),
    env: 'JWP_AS',
    otherwise: 'your OS user name',
    help: 'Name to record in the audit log ("jwp log --admin"); not verified',
  },
})

export interface Credentials {
  readonly token: string | undefined
  readonly tls: TlsIdentity | undefined
}

/**
 * Reads the TLS files and the value of each secret option. The secrets are returned under their option names.
 * @throws CliFailure when a file cannot be used
 */
export async function readCredentials(
  options: Options,
  flags: FlagValues<typeof tlsOptions>,
): Promise<Credentials> {
  const { givenSecret } = await import('../secrets/given-secret.js')
  const { tlsIdentityFrom } = await import('../secrets/tls-files.js')
  const secrets: Record<string, string | undefined> = {}
  for (const [name, option] of Object.entries<Option>(options))
    if (option.file !== undefined) secrets[name] = givenSecret(option as SecretOption, flags)
  const tls = tlsIdentityFrom(settingsOf(tlsOptions, flags))
  return { ...secrets, token: secrets['operatorToken'], tls }
}
