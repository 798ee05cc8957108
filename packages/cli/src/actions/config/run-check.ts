/** `jwp config check`: validates the settings as a start would, and shows each value with its source. */
import { existsSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { defaultInWords, type Option } from '@jwp/protocol/options'
import { liveOptions } from '@jwp/server/options'
import type { FlagInput } from '@oclif/core/interfaces'
import { parse } from '@oclif/core/parser'
import { rewriteArgv } from '../../shared/flags/argv-rewriting.js'
import { knownFlagsOf } from '../../shared/flags/known-flags.js'
import { clockSettingsOf } from '../clock/clock-settings.js'
import { readLimits } from '../../shared/reload/limits-file.js'
import { checkServerSettings, serverSettingsOf } from '../server/server-settings.js'
import { paletteFor } from '../../shared/terminal/palette.js'
import { printDrawn, printJson, printWarning } from '../../shared/terminal/print.js'
import { textColumns } from '../../shared/terminal/text-columns.js'
import { loadConfiguration, withOrigins, type Configuration } from '../../shared/config/configuration.js'
import { isBoolean, isCommand, type GivenValue } from '../../shared/config/given-value.js'
import { checkAsServiceUser } from '../../shared/config/service-user.js'
import { serviceFlags, serviceOptions, type Service } from '../../shared/config/services.js'

interface Row {
  readonly key: string
  readonly value: string
  readonly source: GivenValue['source'] | 'default'
  readonly origin?: string
}

/**
 * @param words the command-line arguments for the server or clock
 * @throws CliFailure
 */
export async function runCheck(service: Service, words: readonly string[], json: boolean): Promise<void> {
  const definition = { flags: serviceFlags[service] as FlagInput }
  const { flags } = await parse(rewriteArgv(words, knownFlagsOf(definition)), definition)
  const configuration = await loadConfiguration(service, flags)
  // A file that several servers share may leave the port to their command lines.
  const lacksPort = service === 'server' && !configuration.given.has('lp')
  const warnings = [
    ...configuration.warnings,
    ...pathWarnings(configuration),
    ...(lacksPort ? ['lp is not set, so the server needs -lp or JWP_LP'] : []),
  ]
  if (!json) warnings.forEach(printWarning)
  try {
    if (service === 'server') checkServerSettings(serverSettingsOf({ lp: 0, ...configuration.flags }))
    else clockSettingsOf(configuration.flags)
    const unreadable = checkAsServiceUser(configuration)
    if (!json) unreadable.forEach(printWarning)
    warnings.push(...unreadable)
  } catch (error) {
    throw withOrigins(error, configuration)
  }
  const settings = rowsOf(configuration)
  if (json) return printJson({ settings, warnings })
  const cells = settings.map(({ key, value, source, origin }) =>
    [key, source === 'flag' ? source : (origin ?? source), value].map((text) => ({
      text,
      style: source === 'default' ? ('dim' as const) : undefined,
    })),
  )
  const heading = ['KEY', 'SOURCE', 'VALUE'].map((text) => ({ text, style: 'bold' as const }))
  printDrawn(textColumns([heading, ...cells], paletteFor(process.stdout, process.env)))
}

/** Unusable paths are only warnings, because a supervisor may create them when it starts the process. */
function pathWarnings({ flags }: Configuration): string[] {
  const { data, 'log-file': logFile } = flags as Partial<Record<string, string>>
  const warnings: string[] = []
  if (data !== undefined && existsSync(data) && !statSync(data).isDirectory())
    warnings.push(`data: ${data} is not a folder`)
  if (logFile !== undefined && !existsSync(dirname(logFile)))
    warnings.push(`log-file: the folder ${dirname(logFile)} does not exist`)
  return warnings
}

/** Values that were set come first. */
function rowsOf({ service, given, flags }: Configuration): Row[] {
  const limitsFile = flags['limits-file'] as string | undefined
  const effective = new Map(given)
  for (const [name, value] of Object.entries(limitsFile === undefined ? {} : readLimits(limitsFile)))
    effective.set(liveOptions[name as keyof typeof liveOptions].flag, {
      value,
      source: 'file',
      origin: limitsFile!,
    })
  const options = serviceOptions[service]
  const rows = options.flatMap((option): Row[] => {
    const key = option.flag
    const { value, ...set } = effective.get(key) ?? {}
    if (effective.has(key))
      return [{ key, value: shown(option, value), ...(set as Omit<GivenValue, 'value'>) }]
    // The default of a secret does not apply once its file is given.
    if (option.file !== undefined && effective.has(option.file)) return []
    const byDefault =
      isBoolean(option) && option.otherwise === undefined
        ? String(option.default === true)
        : (defaultInWords(option) ?? 'none')
    return [{ key, value: byDefault, source: 'default' }]
  })
  return [
    ...rows.filter(({ source }) => source !== 'default'),
    ...rows.filter(({ source }) => source === 'default'),
  ]
}

/** Formats a value, hiding secrets, commands and URL paths, which often carry credentials. */
function shown(option: Option, value: unknown): string {
  if (option.kind.isSecret || isCommand(option)) return '(hidden)'
  if (isBoolean(option)) return String(value)
  // A limits file has lifted the limit.
  if (value === undefined) return 'unlimited'
  const text = option.kind.show(value)
  if (!/url>$/.test(option.kind.placeholder ?? '') || !/^https?:\/\//i.test(text)) return text
  return URL.canParse(text) ? `${new URL(text).origin}/(hidden)` : '(hidden)'
}
