/**
 * The single definition of an option. Flags, environment variables, `--help`, the docs, validation and the cores'
 * options are all derived from it.
 */
import { withOddSpace } from './odd-spaces.js'
import { shownBriefly, type OptionKind } from './option-kind.js'

export interface Option<Value = unknown> {
  /** The flag's name, without leading dashes. */
  readonly flag: string
  /** The flag is written with one dash, such as `-lp`. */
  readonly singleDash?: true
  /** A one-letter alias. */
  readonly char?: string
  readonly kind: OptionKind<Value>
  readonly default?: NoInfer<Value>
  /** Describes the behaviour when the option is unset and has no default value, such as `any number`. */
  readonly otherwise?: string
  /** The allowed range, in the unit of `kind`. */
  readonly min?: number
  readonly max?: number
  /** One sentence on what the option does, without its default. */
  readonly help: string
  /** The effects of a higher and of a lower value. */
  readonly raise?: string
  readonly lower?: string
  /** The heading under which `--help` and the docs list the option. Options without one come first. */
  readonly group?: string
  /** The environment variable used when the flag is not given. */
  readonly env?: string
  /** A flag that names a file containing the value. It takes precedence over the environment. */
  readonly file?: string
  readonly required?: true
  /** Flags that must be given, too. */
  readonly needs?: readonly string[]
  /** Flags that cannot be combined with this one. */
  readonly excludes?: readonly string[]
  /** `--no-x` is understood as well. */
  readonly negatable?: true
  /** The option is not inherited by servers that this server starts. */
  readonly ownOnly?: true
  /** All servers of a cluster need the same value. */
  readonly mustMatch?: true
  /** The cluster stores the value, and a server that is not given one inherits it. */
  readonly isStored?: true
  /** Servers with different values can form a cluster, but clients would see inconsistent behaviour. */
  readonly shouldMatch?: true
  /** The option's path in the core's options, such as `timing.silenceLimitMs`. */
  readonly core?: string
}

/** Option definitions, keyed by their names in the API. */
export type Options = Readonly<Record<string, Option>>

export const defineOptions = <const Defined extends Options>(options: Defined): Defined => options

export type ValueOf<Defined> = Defined extends { readonly kind: OptionKind<infer Value> } ? Value : never

/** The option values that an API caller may pass. */
export type GivenOptions<Defined extends Options> = {
  readonly [Name in keyof Defined]?: ValueOf<Defined[Name]> | undefined
}

/** The type of an option's value after its default is applied. */
export type Setting<Defined> = Defined extends
  | { readonly default: unknown }
  | { readonly required: true }
  | { readonly kind: { readonly placeholder: undefined } }
  ? ValueOf<Defined>
  : ValueOf<Defined> | undefined

export type Settings<Defined extends Options> = {
  readonly [Name in keyof Defined]: Setting<Defined[Name]>
}

/** The options in one section of a core's settings, such as `timing`, under their names there. */
export type CoreSection<Defined extends Options, Section extends string> = {
  readonly [
    Name in keyof Defined as Defined[Name] extends { readonly core: `${Section}.${infer Field}` }
      ? Field
      : never
  ]: Setting<Defined[Name]>
}

/** The given values, completed with the defaults. */
export function settingsFrom<Defined extends Options>(
  options: Defined,
  given: GivenOptions<Defined>,
): Settings<Defined> {
  const settings = Object.entries(options).map(([name, option]) => [name, given[name] ?? defaultOf(option)])
  return Object.fromEntries(settings) as Settings<Defined>
}

/** Builds one section of a core's options, such as `timing`, from the given values and the defaults. */
export function coreSection<Defined extends Options, Section extends string>(
  options: Defined,
  section: Section,
  given: GivenOptions<Defined>,
): CoreSection<Defined, Section> {
  const fields = Object.entries(options).flatMap(([name, option]) => {
    const [in_, field] = option.core?.split('.') ?? []
    return in_ === section ? [[field, given[name] ?? defaultOf(option)]] : []
  })
  return Object.fromEntries(fields) as CoreSection<Defined, Section>
}

function defaultOf({ default: value, kind }: Option): unknown {
  return value ?? (kind.placeholder === undefined ? false : undefined)
}

/** @throws Error that says what was expected instead of this text */
export function readOption<Value>(option: Option<Value>, text: string): Value {
  let value: Value
  try {
    value = option.kind.read(text)
  } catch (error) {
    if (error instanceof Error) error.message = withOddSpace(error.message, text)
    throw error
  }
  const range = outOfRange(option, value)
  if (range !== undefined) throw new Error(`${range}, not ${text}`)
  return value
}

/** Validates a value passed through the API. Returns an error message that names the option, or undefined. */
export function faultOf<Value>(name: string, option: Option<Value>, value: unknown): string | undefined {
  if (value === undefined) return option.required ? `${name} (${flagName(option)}) is required` : undefined
  const fault = option.kind.complaint(value) ?? outOfRange(option, value)
  const shown = option.kind.isSecret ? `a ${typeof value}` : shownBriefly(value)
  return fault && `${name} (${flagName(option)}): ${fault}, not ${shown}`
}

/**
 * Validates the options passed through the API. Returns the first error message, or undefined.
 * @param others names of structured options, which are allowed but not checked
 * @param prefix prepended to names in messages, such as `data.`
 */
export function faultAmong(
  options: Options,
  given: object,
  { others = [], prefix = '' }: { readonly others?: readonly string[]; readonly prefix?: string } = {},
): string | undefined {
  const known = [...Object.keys(options), ...others]
  const unknown = Object.keys(given).find((name) => !known.includes(name))
  if (unknown !== undefined) return `unknown option ${prefix}${unknown}: expected ${known.join(', ')}`
  for (const [name, option] of Object.entries(options)) {
    const fault = faultOf(`${prefix}${name}`, option, (given as Readonly<Record<string, unknown>>)[name])
    if (fault !== undefined) return fault
  }
  return undefined
}

/** The flag as it is typed. */
export const flagName = ({ flag, singleDash }: Pick<Option, 'flag' | 'singleDash'>): string =>
  `${singleDash ? '-' : '--'}${flag}`

/** The command-line arguments that set these values. Undefined values are omitted. */
export function argvOf<Defined extends Options>(options: Defined, given: GivenOptions<Defined>): string[] {
  return Object.entries(options).flatMap(([name, option]) => {
    const value = given[name]
    if (value === undefined) return []
    const flag = flagName(option)
    if (option.kind.placeholder !== undefined) return [`${flag}=${option.kind.show(value)}`]
    if (value === true) return [flag]
    return option.negatable ? [`--no-${option.flag}`] : []
  })
}

/** The default as `--help` shows it: `8`, `1min`, `any number`. */
export function defaultInWords<Value>(option: Option<Value>): string | undefined {
  if (option.default !== undefined) return option.kind.show(option.default)
  return option.otherwise ?? (option.kind.placeholder === undefined ? 'off' : undefined)
}

/** The allowed range as text, such as `200 to 60000 ms`; undefined if unbounded. */
export function rangeInWords({ min, max, kind }: Option): string | undefined {
  if (min === undefined && max === undefined) return undefined
  const unit = kind.unit === undefined ? '' : ` ${kind.unit}`
  if (max === undefined) return `at least ${min}${unit}`
  const least = kind.complaint(0) === undefined ? 0 : 1
  return `${min ?? least} to ${max}${unit}`
}

/** The help text: what the option does, and the effects of a higher and a lower value. */
export function helpInWords({ help, mustMatch, isStored, raise, lower }: Option): string {
  return [
    `${help}${isStored ? '. The cluster stores it' : ''}${mustMatch ? '; must match on all servers' : ''}.`,
    ...(raise === undefined ? [] : [`Higher: ${raise}.`]),
    ...(lower === undefined ? [] : [`Lower: ${lower}.`]),
  ].join(' ')
}

function outOfRange<Value>(option: Option<Value>, value: unknown): string | undefined {
  const { min = -Infinity, max = Infinity } = option
  return typeof value === 'number' && (value < min || value > max) ? rangeInWords(option) : undefined
}
