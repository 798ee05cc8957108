/** Converts the merged settings of `jwp server` into options for `startServer`. */
import type { ClockAddresses, Endpoint } from '@jwp/protocol'
import type { AutoscaleOptions, ServerProcessOptions } from '@jwp/server'
import { checkStart } from '@jwp/server/internal'
import {
  autoscaleOptions,
  dataOptions,
  ownServerOptions,
  remoteOptions,
  serverOptions,
} from '@jwp/server/options'
import type { FlagRecord } from '../../shared/config/merge-sources.js'
import type { Environment } from '../../shared/flags/variables.js'
import { settingsOf } from '../../shared/flags/flags-from.js'
import { limitsFileOption, addressOptions } from '../../shared/options/server-command-options.js'
import { publicTlsOptions, tlsOptions } from '../../shared/options/tls-options.js'
import { readLimits } from '../../shared/reload/limits-file.js'
import { givenSecret } from '../../shared/secrets/given-secret.js'
import { publicIdentityFrom, tlsIdentityFrom } from '../../shared/secrets/tls-files.js'
import { autoscaleProgram } from './autoscale-program.js'
import { explainStart } from './explain-start.js'

/** Reads secrets, certificates and limits, and writes nothing. @throws CliFailure */
export function serverSettingsOf(
  flags: FlagRecord,
  program: AutoscaleOptions['program'] = autoscaleProgram([], undefined),
  commandEnvironment?: () => Environment,
): ServerProcessOptions {
  const { limitsFile } = settingsOf(limitsFileOption, flags)
  const settings = {
    ...settingsOf(serverOptions, flags),
    ...(limitsFile !== undefined && readLimits(limitsFile)),
  }
  const { advertise, clocks, peers } = settingsOf(addressOptions, flags)
  const { port, host } = settingsOf(remoteOptions, flags)
  const { path, ...data } = settingsOf(dataOptions, flags)
  const parentSecret = givenSecret(remoteOptions.secret, flags)
  return {
    ...settings,
    // Without the flag, the server takes its cluster's mode.
    strict: flags['strict'] as boolean | undefined,
    advertisedHost: advertise?.hostname ?? settings.advertisedHost,
    advertisedPort: advertise?.port,
    secret: givenSecret(ownServerOptions.secret, flags) ?? parentSecret,
    operatorToken: givenSecret(ownServerOptions.operatorToken, flags),
    httpToken: givenSecret(ownServerOptions.httpToken, flags),
    remote: port === undefined ? undefined : { host, port, secret: parentSecret },
    peers,
    clock: clockAddresses(clocks),
    data: path === undefined ? undefined : { path, ...data },
    autoscale:
      flags['autoscale'] === true
        ? {
            ...settingsOf(autoscaleOptions, flags),
            program,
            ...(commandEnvironment && { commandEnvironment }),
          }
        : undefined,
    tls: tlsIdentityFrom(settingsOf(tlsOptions, flags)),
    publicTls: publicIdentityFrom(settingsOf(publicTlsOptions, flags)),
  }
}

/** @throws CliFailure if a server could not start with these options */
export function checkServerSettings(options: ServerProcessOptions): void {
  try {
    checkStart(options)
  } catch (error) {
    throw explainStart(error, options)
  }
}

function clockAddresses(clocks: readonly Endpoint[]): ClockAddresses {
  const [first, ...standbys] = clocks.map(({ hostname, port }) => ({ host: hostname, port }))
  return standbys.length === 0 ? first! : { ...first!, standbys }
}
