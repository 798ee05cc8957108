/** Decides which source sets each option: flags beat variables, which beat the file. */
import { flagName, type Option } from '@jwp/protocol/options'
import { CliFailure } from '../failure/cli-failure.js'
import { valueOfText, type GivenValue, type GivenValues } from './given-value.js'
import { variableOf } from '../flags/variables.js'

/** Values by flag name, as oclif returns them. */
export type FlagRecord = Readonly<Record<string, unknown>>

export interface Sources {
  /** The command's name, such as `server`, for hints in error messages. */
  readonly command: string
  readonly options: readonly Option[]
  readonly flags: FlagRecord
  readonly variables: ReadonlyMap<string, string>
  readonly file?: GivenValues | undefined
}

/** @throws CliFailure when a variable is invalid, or the options do not fit together */
export function mergeSources(sources: Sources): GivenValues {
  const { options, file } = sources
  const readers = [fromFlag, fromVariable, ({ flag }: Option) => file?.get(flag)]
  const fileFlags = new Set(options.map((option) => option.file))
  const given = new Map<string, GivenValue>()
  for (const option of options.filter(({ flag }) => !fileFlags.has(flag))) {
    // An option and its file variant count as one setting, and the first source that has either wins. Later sources are
    // not read, so an invalid but overridden variable causes no error.
    const forms = [option, ...options.filter(({ flag }) => flag === option.file)]
    for (const [read, form] of readers.flatMap((read) => forms.map((form) => [read, form] as const))) {
      const value = read(form, sources)
      if (value === undefined) continue
      // `unlimited` overrides the sources below it, and leaves the option unset.
      if (value.value !== undefined) given.set(form.flag, value)
      break
    }
  }
  checkTogether(given, sources)
  return given
}

export const valuesOf = (given: GivenValues): FlagRecord =>
  Object.fromEntries([...given].map(([flag, { value }]) => [flag, value]))

function fromFlag(option: Option, { flags }: Sources): GivenValue | undefined {
  const value = flags[option.flag]
  return value === undefined || value === '' ? undefined : { value, source: 'flag', origin: flagName(option) }
}

function fromVariable(option: Option, { variables, command }: Sources): GivenValue | undefined {
  const origin = variableOf(option)
  const text = variables.get(origin)
  if (text === undefined) return undefined
  try {
    // An environment file that was saved on Windows leaves a carriage return.
    return {
      value: valueOfText(option, option.kind.isSecret ? text : text.trim()),
      source: 'variable',
      origin,
    }
  } catch (error) {
    const message = `${flagName(option)}: ${origin} is set, and ${(error as Error).message}`
    throw CliFailure.usage(message, `jwp ${command} --help`)
  }
}

function checkTogether(given: GivenValues, { options, flags, command }: Sources): void {
  const values = { ...flags, ...valuesOf(given) }
  const optionNamed = (flag: string): Option | undefined => options.find((each) => each.flag === flag)
  const nameOf = (flag: string): string => flagName(optionNamed(flag) ?? { flag })
  const described = (flag: string): string => {
    const { source = 'flag', origin = '' } = given.get(flag) ?? {}
    return source === 'flag' ? nameOf(flag) : `${nameOf(flag)} (${origin})`
  }
  const isUsed = (flag: string): boolean =>
    values[flag] !== undefined &&
    (values[flag] !== false || optionNamed(flag)?.kind.placeholder !== undefined)
  const wrong = (message: string): CliFailure => CliFailure.usage(message, `jwp ${command} --help`)
  for (const { flag, needs = [], excludes = [] } of options) {
    if (!isUsed(flag)) continue
    // A required switch counts as present even if it is false. So `--no-autoscale` does not turn the file's other
    // autoscale settings into errors.
    const missing = needs.filter((each) => values[each] === undefined)
    if (missing.length > 0) throw wrong(`${described(flag)} requires ${missing.map(nameOf).join(' and ')}`)
    const conflict = excludes.find(isUsed)
    if (conflict !== undefined) throw wrong(`${described(flag)} cannot be used with ${described(conflict)}`)
  }
}
