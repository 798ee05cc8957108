/** Converts option definitions into oclif flags, and parsed flags into settings. */
import type { BooleanFlag, OptionFlag } from '@oclif/core/interfaces'
import * as Flags from '@oclif/core/flags'
import {
  defaultInWords,
  flagName,
  helpInWords,
  readOption,
  settingsFrom,
  text,
  type GivenOptions,
  type Option,
  type Options,
  type Settings,
  type ValueOf,
} from '@jwp/protocol/options'
import { variableOf } from './variables.js'

/** The oclif flags for a set of options, keyed by flag name. */
export type FlagsFrom<Defined extends Options> = {
  readonly [Name in keyof Defined as Defined[Name]['flag']]: Defined[Name]['kind'] extends {
    readonly placeholder: undefined
  }
    ? BooleanFlag<boolean>
    : OptionFlag<ValueOf<Defined[Name]> | undefined>
} & {
  readonly [
    Name in keyof Defined as Defined[Name] extends { readonly file: infer File extends string } ? File : never
  ]: OptionFlag<string | undefined>
}

/** The values that oclif parsed, keyed by flag name. */
export type FlagValues<Defined extends Options> = Readonly<Record<Defined[keyof Defined]['flag'], unknown>>

export function flagsFrom<const Defined extends Options>(options: Defined): FlagsFrom<Defined> {
  const flags = withFiles(options).map((option) => [option.flag, flagFrom(option)])
  return Object.fromEntries(flags) as FlagsFrom<Defined>
}

/**
 * Builds flags for options that an environment variable or a configuration file can also set. oclif only parses the
 * command line; `mergeSources` reads the variables and checks for required options. Each boolean flag gets a `--no-`
 * form, to turn off what a variable or the file turns on.
 */
export function configurableFlagsFrom<const Defined extends Options>(options: Defined): FlagsFrom<Defined> {
  const flags = withFiles(options).map((plain) => {
    const option = { ...plain, env: variableOf(plain) }
    const flag = flagFrom(option) as Record<string, unknown>
    for (const key of ['env', 'required', 'dependsOn', 'exclusive', 'default']) delete flag[key]
    return [option.flag, { ...flag, ...(option.kind.placeholder === undefined && { allowNo: true }) }]
  })
  return Object.fromEntries(flags) as FlagsFrom<Defined>
}

const withFiles = (options: Options): Option[] =>
  Object.values(options).flatMap((option) =>
    option.file === undefined ? [option] : [option, fileOption(option, option.file)],
  )

/** Builds the companion option that reads another option's value from a file. */
function fileOption({ needs, group, ownOnly, ...option }: Option, flag: string): Option<string> {
  return {
    flag,
    kind: text('<file>'),
    otherwise: 'none',
    help: `Read ${flagName(option)} from the first line of this file, of mode 0640 or stricter`,
    ...(needs && { needs }),
    ...(group && { group }),
    ...(ownOnly && { ownOnly }),
  }
}

/** Converts parsed flags into settings, filling in the defaults. */
export function settingsOf<const Defined extends Options>(
  options: Defined,
  flags: Readonly<Record<string, unknown>>,
): Settings<Defined> {
  const given = Object.entries(options).map(([name, { flag }]) => [name, flags[flag]])
  return settingsFrom(options, Object.fromEntries(given) as GivenOptions<Defined>)
}

/** The option that a flag was generated from, or undefined for a plain oclif flag. */
export const optionOf = (flag: object): Option | undefined => (flag as { option?: Option }).option

export const optionsOf = (flags: Readonly<Record<string, object>>): Option[] =>
  Object.values(flags).flatMap((flag) => optionOf(flag) ?? [])

// Builds an oclif flag. Only boolean defaults are passed on: oclif would treat any other default as set by the user,
// and demand the flags in `dependsOn`.
function flagFrom(option: Option): object {
  const { flag, char, kind, negatable, needs, excludes, required, group } = option
  const shared = {
    option,
    summary: summaryOf(option),
    ...(char !== undefined && { char }),
    ...(option.singleDash && { helpLabel: flagName({ flag, singleDash: true }) }),
    ...(group !== undefined && { helpGroup: group }),
    ...(needs !== undefined && { dependsOn: [...needs] }),
    ...(excludes !== undefined && { exclusive: [...excludes] }),
  }
  if (kind.placeholder === undefined) {
    const isOn = option.default === true
    return Flags.boolean({ ...shared, ...(isOn && { default: true }), allowNo: negatable === true } as object)
  }
  return Flags.custom<unknown>({
    ...shared,
    helpValue: kind.placeholder,
    ...(kind.choices && { options: [...kind.choices] }),
    ...(required && { required }),
    // An option's file overrides its variable, so oclif must not read the variable of such an option.
    ...(option.env !== undefined && option.file === undefined && { env: option.env }),
    parse: (text: string, context: { readonly token?: unknown }) =>
      read(option, text, context.token === undefined),
  } as object)()
}

function read(option: Option, text: string, isFromEnvironment: boolean): Promise<unknown> {
  try {
    return Promise.resolve(readOption(option, text))
  } catch (error) {
    const { message } = error as Error
    return Promise.reject(new Error(isFromEnvironment ? `${option.env} is set, and ${message}` : message))
  }
}

/** The flag's `--help` text, followed by its default and environment variable in parentheses. */
function summaryOf(option: Option): string {
  const { env, kind, negatable, required } = option
  const isSwitch = kind.placeholder === undefined && !negatable
  const value = defaultInWords(option)
  const facts = [
    // Add "required" here, because oclif does not enforce or label an option that a variable or a file may supply.
    ...(required && env !== undefined ? ['required'] : []),
    ...(required || isSwitch || value === 'none' ? [] : [`default: ${value}`]),
    ...(env === undefined ? [] : [`env: ${env}`]),
  ]
  return facts.length === 0 ? helpInWords(option) : `${helpInWords(option)} (${facts.join('; ')})`
}
