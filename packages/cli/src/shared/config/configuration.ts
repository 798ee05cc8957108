/** The settings of a server or a clock, from its flags, its environment and its configuration file. */
import { statSync } from 'node:fs'
import { flagName } from '@jwp/protocol/options'
import { CliFailure } from '../failure/cli-failure.js'
import { isPipe } from './renewals.js'
import { printWarning } from '../terminal/print.js'
import type { GivenValues } from './given-value.js'
import { withoutOwnSettings, type InheritedFile } from './inheritance.js'
import { mergeSources, valuesOf, type FlagRecord } from './merge-sources.js'
import { serviceOptions, type Service } from './services.js'
import { namesVariable } from './unexpanded.js'
import { inheritedFileVariable, settingsIn, unknownVariables, type Environment } from '../flags/variables.js'

export interface Configuration<Flags = FlagRecord> {
  readonly service: Service
  readonly given: GivenValues
  /** The merged values, as if all had been given as flags. */
  readonly flags: Flags
  readonly warnings: readonly string[]
  /**
   * Rereads the file and merges it with the original flags and variables. Undefined if there is no file, or it is a
   * pipe.
   * @throws CliFailure
   */
  readonly reread: (() => Configuration<Flags>) | undefined
  /** The file that `reread` reads. */
  readonly path: string | undefined
}

/** @throws CliFailure */
export async function loadConfiguration<Flags extends FlagRecord>(
  service: Service,
  typed: Flags,
  environment: Environment = process.env,
): Promise<Configuration<Flags>> {
  const variables = variablesFor(service, environment)
  const path = (typed['config'] as string | undefined) ?? variables.get('JWP_CONFIG')?.trim()
  // The YAML parser is loaded only if it is needed: servers must start quickly.
  const reader = path === undefined ? undefined : await import('./config-file.js')
  const isRereadable = path !== undefined && path !== '-' && !isPipe(path)
  const allOptions = [...serviceOptions.server, ...serviceOptions.clock]
  const read = (): Configuration<Flags> => {
    const file = reader?.readConfigFile(path!, service)
    const given = mergeSources({
      command: service,
      options: serviceOptions[service],
      flags: typed,
      variables,
      file,
    })
    const warnings = [
      ...unknownVariables(variables.keys(), allOptions, (flag) => given.has(flag)),
      ...unexpandedSecrets(service, given),
      ...(isRereadable ? exposedSecrets(service, path, file!) : []),
    ]
    return {
      service,
      given,
      flags: valuesOf(given) as Flags,
      warnings,
      reread: isRereadable ? read : undefined,
      path: isRereadable ? path : undefined,
    }
  }
  try {
    const inherited =
      service === 'server' && path === undefined ? variables.get(inheritedFileVariable) : undefined
    return inherited === undefined
      ? read()
      : await withInheritedFile(read(), JSON.parse(inherited) as InheritedFile, typed, variables)
  } catch (error) {
    // Warn about unknown environment variables, because a misspelt one may have caused this error.
    unknownVariables(variables.keys(), allOptions, (flag) => typed[flag] !== undefined).forEach(printWarning)
    throw error
  }
}

/**
 * Lets an autoscaled server reload the configuration file of the server that started it. At start-up it gets that
 * server's current settings as environment variables, because the file may have been edited since it was loaded. On
 * SIGHUP it reads the file in place of those variables, so that changes such as a rotated token reach it too.
 */
async function withInheritedFile<Flags extends FlagRecord>(
  first: Configuration<Flags>,
  { path, variables: fromFile }: InheritedFile,
  flags: Flags,
  allVariables: ReadonlyMap<string, string>,
): Promise<Configuration<Flags>> {
  const { readConfigFile } = await import('./config-file.js')
  const variables = new Map([...allVariables].filter(([name]) => !fromFile.includes(name)))
  const merged = (file: GivenValues): Configuration<Flags> => {
    const given = mergeSources({ command: 'server', options: serviceOptions.server, flags, variables, file })
    const reread = (): Configuration<Flags> => merged(withoutOwnSettings(readConfigFile(path, 'server')))
    return { ...first, given, flags: valuesOf(given) as Flags, reread, path }
  }
  const inForce = [...first.given].filter(([, { origin }]) => fromFile.includes(origin))
  return merged(new Map(inForce.map(([key, { value }]) => [key, { value, source: 'file', origin: path }])))
}

function variablesFor(service: Service, environment: Environment): ReadonlyMap<string, string> {
  const variables = new Map(settingsIn(environment))
  // A server's peers are servers, and a clock's are etcd URLs. A clock that shares an environment ignores the former.
  if (service === 'clock' && variables.get('JWP_PEERS')?.includes('://') === false)
    variables.delete('JWP_PEERS')
  return variables
}

/** Only a warning, since a flag or a variable is also the way to pass a secret that really looks like this. */
function unexpandedSecrets(service: Service, given: GivenValues): string[] {
  return serviceOptions[service].flatMap((option) => {
    const { value, origin } = given.get(option.flag) ?? {}
    return option.kind.isSecret && typeof value === 'string' && namesVariable(option, value)
      ? `the secret in ${origin} looks like the name of a variable, and is used as it is: check the quotes around it`
      : []
  })
}

function exposedSecrets(service: Service, path: string, file: GivenValues): string[] {
  const secret = serviceOptions[service].find(({ flag, kind }) => kind.isSecret && file.has(flag))
  if (secret === undefined || process.platform === 'win32' || (statSync(path).mode & 0o007) === 0) return []
  return [`all users can read the secret "${secret.flag}" in ${path}: use chmod 600, or ${secret.file}`]
}

/** Appends to an error message the variable or file line that set each value it mentions. */
export function withOrigins(error: unknown, { service, given }: Configuration): unknown {
  if (!(error instanceof CliFailure)) return error
  const words = error.message.split(/[\s(),]+/).map((word) => word.replace(/:$/, ''))
  const origins = serviceOptions[service].flatMap((option) => {
    const { source = 'flag', origin, value } = given.get(option.flag) ?? {}
    const isPath = typeof value === 'string' && /[/\\]/.test(value) && !option.kind.isSecret
    const isMentioned = words.includes(flagName(option)) || (isPath && error.message.includes(value))
    return source !== 'flag' && isMentioned ? `${option.flag}: ${origin}` : []
  })
  if (origins.length === 0) return error
  const { advice, exitCode } = error
  return new CliFailure(`${error.message} (${origins.join('; ')})`, { advice, exitCode, cause: error })
}
