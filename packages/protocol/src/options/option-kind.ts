/** The value types of options: how each is parsed, validated and formatted. */
import { maxHostLength, maxSecretBytes } from '../limits.js'
import { readAmount, showAmount, sizeUnits, timeUnits, type AmountUnits } from './amounts.js'
import { keywordOf } from './keywords.js'

export interface OptionKind<Value> {
  /** Shown after the flag in `--help`, such as `<time>`. Undefined for a boolean flag without a value. */
  readonly placeholder: string | undefined
  /** The unit of a numeric value, such as `ms`, `bytes` or `servers`; otherwise undefined. */
  readonly unit: string | undefined
  /** The value must not appear in messages or logs. */
  readonly isSecret?: true
  /** The allowed values, for an enumeration. */
  readonly choices?: readonly string[]
  /** @throws Error that says what was expected. */
  readonly read: (text: string) => Value
  /**
   * Validates a value passed through the API. Returns a description of what was expected, or undefined if it is valid.
   */
  readonly complaint: (value: unknown) => string | undefined
  /** Formats the value as it would be typed on the command line. */
  show(value: Value): string
}

/** A time: `90s`, `10min`; in milliseconds. */
export const duration: OptionKind<number> = amount('<time>', timeUnits)

/** A size: `256MiB`; in bytes. */
export const size: OptionKind<number> = amount('<size>', sizeUnits)

function amount(placeholder: string, units: AmountUnits): OptionKind<number> {
  return {
    placeholder,
    unit: units.base,
    read: (text) => readAmount(text, units),
    complaint: (value) => notAnAmount(value, units.base),
    show: (value) => showAmount(value, units),
  }
}

function notAnAmount(value: unknown, unit: string): string | undefined {
  const fits = typeof value === 'number' && Number.isFinite(value) && value >= 0
  return fits ? undefined : `a number of ${unit}, 0 or more`
}

/** A number of milliseconds without a unit suffix. */
export const milliseconds: OptionKind<number> = {
  placeholder: '<ms>',
  unit: 'ms',
  read: (text) => readWholeNumber(text, 'milliseconds'),
  complaint: (value) => notAnAmount(value, 'ms'),
  show: String,
}

/** An option whose value is a positive integer. `unit` names what it counts. */
export function count(unit: string, placeholder = '<n>'): OptionKind<number> {
  return {
    placeholder,
    unit,
    read: (text) => {
      const read = readWholeNumber(text, 'a count')
      if (read === 0) throw new Error('must be at least 1')
      return read
    },
    complaint: (value) =>
      Number.isSafeInteger(value) && Number(value) >= 1 ? undefined : `a whole number of ${unit}, 1 or more`,
    show: String,
  }
}

function readWholeNumber(text: string, what: string): number {
  const value = /^\d{1,15}$/.test(text) ? Number(text) : Number.NaN
  if (!Number.isNaN(value)) return value
  throw new Error(`expected a whole number (${what}), not ${JSON.stringify(text)}`)
}

const lastPort = 65_535

/** A TCP port. The API also accepts 0, for any free port. */
export const port: OptionKind<number> = {
  placeholder: '<port>',
  unit: undefined,
  read: readPort,
  complaint: (value) =>
    Number.isInteger(value) && Number(value) >= 0 && Number(value) <= lastPort
      ? undefined
      : `a number from 0 to ${lastPort}`,
  show: String,
}

/** @throws Error if the text is not a port from 1 to 65535 */
export function readPort(text: string): number {
  const read = /^\d{1,5}$/.test(text) ? Number(text) : 0
  if (read >= 1 && read <= lastPort) return read
  throw new Error(`a port is a number from 1 to ${lastPort}, not ${JSON.stringify(text)}`)
}

/** Any non-empty string, such as a name or a folder. `maxLength` is the longest that peers accept. */
export function text(placeholder: string, maxLength = Infinity): OptionKind<string> {
  return checkedText(placeholder, (value) => {
    if (value === '') return 'a non-empty string'
    return value.length > maxLength ? `a string of at most ${maxLength} characters` : undefined
  })
}

/** Text that appears in logs, headers and event ids. */
export function printableText(placeholder: string, maxLength: number): OptionKind<string> {
  return checkedText(placeholder, (value) =>
    /[\p{Cc}\p{Zl}\p{Zp}]/u.test(value)
      ? 'a string without line breaks or control characters'
      : text(placeholder, maxLength).complaint(value),
  )
}

/** A secret string. An empty one counts as unset. */
export function secretText(placeholder: string, maxLength = maxSecretBytes): OptionKind<string> {
  const fault = (value: string): string | undefined =>
    value.length > maxLength ? `a string of at most ${maxLength} characters` : undefined
  return {
    ...checkedText(placeholder, fault),
    read: (typed) => {
      const wrong = fault(typed)
      if (wrong !== undefined) throw new Error(`expected ${wrong}`)
      return typed
    },
    isSecret: true,
  }
}

/** A DNS name, or an IP address without brackets. */
const hostPattern = /^(?:[\p{L}\p{M}\p{N}_.-]+|[\dA-Fa-f:.]*:[\dA-Fa-f:.]*(?:%[\w.-]+)?)$/u

export function host(placeholder: string): OptionKind<string> {
  return checkedText(placeholder, hostFault)
}

/** A description of what was expected if the host is invalid, otherwise undefined. */
export const hostFault = (value: string): string | undefined =>
  value.length <= maxHostLength && hostPattern.test(value)
    ? undefined
    : 'a host name or an IP address, without port and brackets'

function checkedText(placeholder: string, fault: (value: string) => string | undefined): OptionKind<string> {
  return {
    placeholder,
    unit: undefined,
    read: (typed) => {
      const wrong = fault(typed)
      if (wrong === undefined) return typed
      throw new Error(`expected ${wrong}, not ${shownBriefly(typed)}`)
    },
    complaint: (value) => (typeof value === 'string' ? fault(value) : 'a string'),
    show: (value) => value,
  }
}

/** A comma-separated list of values of one kind. */
export function listOf<Value>(kind: OptionKind<Value>): OptionKind<readonly Value[]> {
  return {
    placeholder: `${kind.placeholder},…`,
    unit: undefined,
    read: (typed) => typed.split(',').map((each) => kind.read(each.trim())),
    complaint: (value) =>
      Array.isArray(value)
        ? value.map((each) => kind.complaint(each)).find((fault) => fault !== undefined)
        : 'a list',
    show: (value) => value.map((each) => kind.show(each)).join(','),
  }
}

/**
 * An IP address or CIDR range. Only the rough syntax is checked here; the code that matches addresses validates the
 * rest.
 */
export const addressRange: OptionKind<string> = checkedText('<cidr>', (value) =>
  /^(?=.*[.:])[\da-f:.]+(?:\/\d{1,3})?$/i.test(value)
    ? undefined
    : 'an IP address, or a network such as 10.0.0.0/8',
)

/** A web origin, as in a browser's Origin header, or `*` for all. A phone app's origin has a scheme of its own. */
export const origin: OptionKind<string> = checkedText('<origin>', (value) =>
  value === '*' || /^(?!(?:wss?|file):)[a-z][a-z\d+.-]*:\/\/[^/?#@\s,\\]+\/?$/i.test(value)
    ? undefined
    : "an origin without a path, such as https://chat.example or capacitor://localhost, or '*' for all pages, including local files",
)

/** A URL to which secrets may be sent: HTTPS, or plain HTTP on loopback only. */
export const secretUrl: OptionKind<string> = checkedText('<url>', (value) =>
  /^(?:https:\/\/[^/?#@\s\\]+|http:\/\/(?:localhost|127(?:\.\d{1,3}){3}|\[::1\])(?::\d{1,5})?)(?:[/?]\S*)?$/i.test(
    value,
  )
    ? undefined
    : withoutUserInfo(value) === value
      ? 'an https:// URL, or an http:// URL on this host'
      : 'a URL without a user name or password',
)

/** A shell command. An empty one is rejected, since the shell would do nothing and report success. */
export const shellCommand: OptionKind<string> = {
  placeholder: '<command>',
  unit: undefined,
  read: (typed) => {
    if (typed.trim() === '') throw new Error('a command is required')
    return typed
  },
  complaint: (value) => (typeof value === 'string' && value.trim() !== '' ? undefined : 'a shell command'),
  show: (value) => value,
}

export function choice<const Word extends string>(...choices: readonly Word[]): OptionKind<Word> {
  return {
    placeholder: choices.join('|'),
    unit: undefined,
    choices,
    read: (typed) => {
      const word = keywordOf(choices, typed)
      if (word === undefined)
        throw new Error(`expected one of ${choices.join(', ')}, not ${shownBriefly(typed)}`)
      return word
    },
    complaint: (value) => (isOneOf(choices, value) ? undefined : `one of ${choices.join(', ')}`),
    show: (value) => value,
  }
}

const isOneOf = <Word extends string>(choices: readonly Word[], value: unknown): value is Word =>
  choices.some((each) => each === value)

const trueOrFalse = (value: unknown): string | undefined =>
  typeof value === 'boolean' ? undefined : 'true or false'

/** A flag without a value: it is there or not. */
export const toggle: OptionKind<boolean> & { readonly placeholder: undefined } = {
  placeholder: undefined,
  unit: undefined,
  read: (typed) => typed === 'on',
  complaint: trueOrFalse,
  show: (value) => (value ? 'on' : 'off'),
}

/** A flag that is followed by `on` or `off`. */
export const onOff: OptionKind<boolean> = {
  placeholder: 'on|off',
  unit: undefined,
  choices: ['on', 'off'],
  read: (typed) => choice('on', 'off').read(typed) === 'on',
  complaint: trueOrFalse,
  show: (value) => (value ? 'on' : 'off'),
}

const longestShown = 60

/** Formats a value for an error message, truncating it if long. */
export function shownBriefly(value: unknown): string {
  const isPlain = typeof value !== 'object' && typeof value !== 'function' && typeof value !== 'string'
  const shown =
    isPlain || value === null
      ? String(value)
      : typeof value === 'string'
        ? JSON.stringify(withoutUserInfo(value))
        : `a ${typeof value}`
  return shown.length > longestShown ? `${shown.slice(0, longestShown)}…` : shown
}

/** Hides the user name and password of a URL, which may contain any character. */
const withoutUserInfo = (text: string): string => text.replace(/^(\s*\w+:\/\/).*@/s, '$1***@')
