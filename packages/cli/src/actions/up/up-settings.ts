/** What `jwp up` passes on to its servers and its clock, from its flags and variables. */
import { argvOf, type Settings } from '@jwp/protocol/options'
import { serverOptions } from '@jwp/server/options'
import { argumentsForFlags, knownFlagsOf } from '../../shared/flags/known-flags.js'
import { plannedVariables } from '../../shared/config/inheritance.js'
import { mergeSources, valuesOf, type FlagRecord } from '../../shared/config/merge-sources.js'
import { serviceOptions } from '../../shared/config/services.js'
import { settingsIn, variableOf } from '../../shared/flags/variables.js'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { flagsFrom, optionsOf, settingsOf } from '../../shared/flags/flags-from.js'
import { sharedServerFlags } from '../../shared/flags/server-flags.js'
import { tlsOptions } from '../../shared/options/tls-options.js'
import type { upOptions } from '../../shared/options/up-options.js'
import { tlsIdentityFrom } from '../../shared/secrets/tls-files.js'
import { printWarning } from '../../shared/terminal/print.js'
import type { UpSettings } from './run-up.js'

/** @throws CliFailure */
export function upSettingsOf(
  settings: Settings<typeof upOptions>,
  typed: FlagRecord,
  argv: readonly string[],
): UpSettings {
  const options = optionsOf(sharedServerFlags)
  const variables = settingsIn(process.env)
  const ignored = serviceOptions.server
    .filter(({ flag, kind }) => !(flag in sharedServerFlags) && !kind.isSecret)
    .map(variableOf)
    .filter((name) => variables.has(name))
  if (ignored.length > 0) printWarning(`jwp up sets up its own servers, and ignores ${ignored.join(', ')}`)
  const given = mergeSources({ command: 'up', options, flags: typed, variables })
  const flags = valuesOf(given)
  const { minInSync, strict } = settingsOf(serverOptions, flags)
  if (strict && settings.count < minInSync)
    throw CliFailure.usage(
      `--min-in-sync ${minInSync} needs that many servers`,
      `jwp up --strict --servers ${minInSync + 1}`,
    )
  // Convert to flags the environment variables that the child processes do not inherit.
  const fromVariables = options
    .filter(
      (option) =>
        given.get(option.flag)?.source === 'variable' && plannedVariables.includes(variableOf(option)),
    )
    .flatMap((option) => argvOf({ option: { ...option, negatable: true } }, { option: flags[option.flag] }))
    .map((word) => word.replace(/^-+/, '--'))
  const words = [...argv, ...fromVariables]
  const json = settings.json ? ['--json'] : []
  const tlsFiles = settingsOf(tlsOptions, flags)
  return {
    ...settings,
    serverFlags: [...argumentsForFlags(knownFlagsOf({ flags: sharedServerFlags }), words), ...json],
    clockFlags: [...argumentsForFlags(knownFlagsOf({ flags: flagsFrom(tlsOptions) }), words), ...json],
    autoscale: flags['autoscale'] === true,
    strict,
    tls: tlsIdentityFrom(tlsFiles),
    tlsCaFile: tlsFiles.ca,
  }
}
