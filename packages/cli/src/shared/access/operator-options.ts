/** What the commands that query or change a running cluster share: the server, the credentials and TLS. */
import { defineOptions, secretText, text, toggle, type Option, type Options } from '@jwp/protocol/options'
import { remoteOptions } from '@jwp/server/options'
import { settingsOf, type FlagValues } from '../flags/flags-from.js'
import type { SecretOption } from '../secrets/given-secret.js'
import type { OperatorTls } from '../secrets/operator-tls.js'
import { tlsOptions } from '../options/tls-options.js'

export const operatorOptions = defineOptions({
  port: {
    flag: remoteOptions.port.flag,
    singleDash: true,
    kind: remoteOptions.port.kind,
    otherwise: 'the first local server in the runtime folder',
    help: 'Port of any server; changes apply cluster-wide',
  },
  host: { ...remoteOptions.host, help: 'Host of that server, or of a load balancer' },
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

const { cert, key, ca } = tlsOptions

export const operatorTlsOptions = defineOptions({
  isOn: { flag: 'tls', kind: toggle, group: ca.group, help: "Connect with TLS, trusting Node's default CAs" },
  ca: { ...ca, needs: [], help: 'Connect with TLS, trusting this CA certificate (PEM)' },
  cert: {
    ...cert,
    otherwise: 'none',
    needs: ['tls-key'],
    help: 'Certificate of the cluster (PEM); with it and --tls-ca, the host name is not verified',
  },
  key: { ...key, needs: ['tls-cert'] },
})

export interface Credentials {
  readonly token: string | undefined
  readonly tls: OperatorTls | undefined
}

/**
 * Reads the TLS files and the value of each secret option. The secrets are returned under their option names.
 * @throws CliFailure when a file cannot be used
 */
export async function readCredentials(
  options: Options,
  flags: FlagValues<typeof operatorTlsOptions>,
): Promise<Credentials> {
  const { givenSecret } = await import('../secrets/given-secret.js')
  const { operatorTlsFrom } = await import('../secrets/operator-tls.js')
  const secrets: Record<string, string | undefined> = {}
  for (const [name, option] of Object.entries<Option>(options))
    if (option.file !== undefined) secrets[name] = givenSecret(option as SecretOption, flags)
  const tls = operatorTlsFrom(settingsOf(operatorTlsOptions, flags))
  return { ...secrets, token: secrets['operatorToken'], tls }
}
