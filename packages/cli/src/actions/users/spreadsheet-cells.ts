/** What spreadsheets and exports do to names and passwords, in the lists that are read and in the one that is printed. */

/** Excel's and LibreOffice's errors in several languages, and the marks of a column that is too narrow. */
const spreadsheetError = /^(#(N\/[ABD]|NV|I\/T|Н\/Д|¿?¡?[\p{Lu}/0_]+[!?]|#{2,})|Err:\d{3})$/u
/** What programs and people write for a missing value. */
const placeholder =
  /^(n\/a|na|n\.a\.|nan|null|nil|none|undefined|\\n|tbd|todo|[-–—?]+|[*•]{3,}|[(<](null|none|blank|empty|na)[)>])$/i
const formula = /^=[A-Z][A-Z.]*\(.*\)$/
/** The formats of crypt, bcrypt, Argon2, Mosquitto and its plugins, LDAP, Django and PostgreSQL. */
const hash =
  /^(\$(\d[a-z]?|apr1|argon2\w*|g?y|scrypt|pbkdf2[\w-]*|sha1|md5|[PH])\$|\{(S?SHA\d*|S?MD5|CRYPT|bcrypt|argon2|pbkdf2[\w-]*)\}|(pbkdf2|argon2|bcrypt|scrypt|scram-sha)[\w:-]*\$)\S{16,}$/i

const month =
  '(jan|feb|mar|apr|may|jun|jul|aug|sept?|oct|nov|dec|january|february|march|april|june|july|august|(septem|octo|novem|decem)ber)'
/** Text that a spreadsheet shows as something else, or runs. */
const converted = [
  /^[=+\-@']/,
  /^(0\d+|\d{12,})$/,
  /^\d*[.,]?\d+(e[+-]?\d+|%| ?[ap]m)$/i,
  /^([.,$€£]\d+|(\d+ )?\d+([-/.,:]\d+){1,2}( \d+(:\d+){1,2})?|\(\d+\))$/,
  new RegExp(`^(${month}[-/ ]?\\d+|\\d+[-/ ]?${month}([-/ ]?\\d+)?)$`, 'i'),
  /^(true|false)$/i,
]

/** Spreadsheets keep a value as it is if it is written as a formula, such as `="007"`. */
export const textOf = (cell = ''): string => /^="(.*)"$/.exec(cell)?.[1]?.replaceAll('""', '"') ?? cell

export const needsFormula = (text: string): boolean => converted.some((pattern) => pattern.test(text))

/** The CSV cell that a spreadsheet and `textOf` both read as this text. */
export function cellOf(text: string): string {
  const cell = needsFormula(text) ? `=${quoted(text)}` : text
  return /[",;]|^#/.test(cell) ? quoted(cell) : cell
}

const quoted = (text: string): string => `"${text.replaceAll('"', '""')}"`

/** Why a cell is not the name or the password that its author meant. The reason never quotes the cell. */
export function whyDamaged(text: string, what: 'name' | 'password'): string | undefined {
  if (/^\d([.,]\d+)?E\+\d+$/.test(text))
    return 'a spreadsheet has rounded a long number here: format the column as text'
  if (spreadsheetError.test(text) || formula.test(text))
    return `the ${what} is a spreadsheet's error or formula: fill in its value`
  if (what === 'name') return undefined
  if (placeholder.test(text)) return 'the password stands for a missing value: leave it empty to generate one'
  return hash.test(text)
    ? 'the password is a hash, which cannot be imported: give the password, or leave it empty to generate one'
    : undefined
}
