/** Reads the file of `jwp users add --from`: a name per line, or CSV with names and optional passwords. */
import { createReadStream } from 'node:fs'
import { Readable } from 'node:stream'
import { maxSecretBytes, maxUsernameBytes, utf8Length } from '@jwp/protocol'
import { CsvError, parse } from 'csv-parse/sync'
import { inputLines } from '../client/input-lines.js'
import { CliFailure } from '../failure/cli-failure.js'

export interface ListedUser {
  readonly line: number
  readonly username: string
  /** Undefined: generate one. */
  readonly password: string | undefined
}

export interface UserList {
  readonly users: readonly ListedUser[]
  /** What was left out, in case the operator meant it as a user. */
  readonly notes: readonly string[]
}

export type BadLine = readonly [line: number, why: string]

interface Row {
  readonly line: number
  readonly cells: readonly string[]
}

/** Where the names and passwords are. */
interface Layout {
  readonly delimiter: string
  /** The header's line, or 0. */
  readonly headerLine: number
  readonly nameAt: number
  readonly passwordAt: number
  readonly width: number
}

const maxFileBytes = 16 * 1_048_576
const maxShownLines = 5
/** Titles and empty lines may precede the header. */
const headerWithinLines = 20
/** Headings, without case, spaces and punctuation. The first that a header has is its column of names. */
const nameHeadings = ['username', 'usernames', 'user', 'login', 'users', 'name', 'names']
const passwordHeadings = ['password', 'passwords', 'secret', 'passwd', 'pass', 'pwd']
/** Headings that name no column for certain, but that hardly anyone chooses as a user name or a password. */
const likelyHeading =
  /^(mqtt)?((user|login|account|client|device|sensor|serial|host|benutzer|gerät|utilisateur|usuario)(name|id|number|no)?|id|imei|mac(address)?|e?mail|nom|nombre)s?$/
const likelyPasswordHeading =
  /^\p{L}*(passwor[dt]s?|kennwort|motdepasse|contraseña|wachtwoord|senha|hasło|lösenord|пароль|密码|パスワード)$/u
const addHeader = 'begin the list with the line "username", or "username,password"'
const separators = /[,;\t]/

/** @param path "-" for standard input @throws CliFailure */
export async function readUserList(path: string): Promise<UserList> {
  const lines: string[] = []
  for await (const line of inputLines(Readable.from([await readBytes(path)]), new AbortController().signal)) {
    if ('whyNot' in line)
      throw badLines(path, [[lines.length + 1, 'this is not UTF-8 text: save the file as "CSV UTF-8"']])
    lines.push(line.text)
  }
  return parseUserList(path, lines)
}

export function badLines(path: string, bad: readonly BadLine[]): CliFailure {
  const shown = bad.slice(0, maxShownLines).map(([line, why]) => `line ${line}: ${why}`)
  if (bad.length > shown.length) shown.push(`and ${bad.length - shown.length} more`)
  const advice = 'correct the list and run the command again; it has added nobody'
  return CliFailure.usage(`${nameOf(path)}, ${shown.join('; ')}`, advice)
}

const nameOf = (path: string): string => (path === '-' ? 'standard input' : path)

async function readBytes(path: string): Promise<Buffer> {
  const parts: Buffer[] = []
  let bytes = 0
  try {
    for await (const part of (path === '-'
      ? process.stdin
      : createReadStream(path)) as AsyncIterable<Buffer>) {
      if ((bytes += part.length) > maxFileBytes) throw new Error('it is larger than 16 MiB')
      parts.push(part)
    }
  } catch (error) {
    throw CliFailure.usage(`cannot read ${nameOf(path)}: ${(error as Error).message}`, 'jwp users --help')
  }
  return Buffer.concat(parts)
}

function parseUserList(path: string, given: readonly string[]): UserList {
  // Besides comments, drop byte order marks, Markdown fences, the Ctrl-Z of DOS tools, and Excel's hint at the delimiter.
  const lines = given
    .map((line) => line.replace(/^\ufeff+/, ''))
    .map((line) => (line === '\x1a' || /^("?sep=.\W*$|\s*#+(\s|$)|```\w*$)/i.test(line) ? '' : line))
  const layout = layoutOf(path, lines)
  const { headerLine, nameAt, passwordAt } = layout
  const users: ListedUser[] = []
  const bad: BadLine[] = []
  const lineOf = new Map<string, number>()
  for (const { line, cells } of rowsOf(path, lines.fill('', 0, headerLine), layout.delimiter)) {
    const user = {
      line,
      username: textOf(cells[nameAt]).trim(),
      password: textOf(cells[passwordAt]) || undefined,
    }
    const first = lineOf.get(user.username)
    const whyNot =
      whyBadRow(cells, lines[line - 1]!, layout) ??
      whyBadUser(user) ??
      (headerLine === 0 ? whyMaybeNoUser(user, lines[line - 1]!, users.length === 0) : undefined) ??
      (first === undefined ? undefined : `${user.username} is on line ${first} already`)
    if (whyNot !== undefined) bad.push([line, whyNot])
    lineOf.set(user.username, first ?? line)
    users.push(user)
  }
  if (bad.length > 0) throw badLines(path, bad)
  if (users.length === 0)
    throw CliFailure.usage(`${nameOf(path)} lists no users`, 'write a name per line, or "name,password"')
  return { users, notes: headerLine === 0 ? [] : [`the users begin after the header on line ${headerLine}`] }
}

/** Spreadsheets keep leading zeros by writing `="007"`. */
const textOf = (cell = ''): string => /^="(.*)"$/.exec(cell)?.[1] ?? cell

function whyBadRow(
  cells: readonly string[],
  text: string,
  { width, headerLine }: Layout,
): string | undefined {
  if (cells.slice(width).some((cell) => cell !== ''))
    return headerLine === 0
      ? 'expected a name and at most a password: quote a password that contains the separator, or add a header such as "username,password,notes"'
      : 'there are more cells than in the header: quote a password that contains the separator'
  if (/^\s*#/.test(text)) return 'a comment begins with "# ", and a name that begins with "#" needs quotes'
  if (cells.length === 1 && !text.includes('"') && separators.test(cells[0]!))
    return 'the separator is not that of the other lines'
  return undefined
}

function whyBadUser({ username, password = '' }: ListedUser): string | undefined {
  if (username === '') return 'the name is missing'
  if (/:\$\w+\$/.test(username))
    return "this is a hash from another program's password file, which cannot be imported"
  if (utf8Length(username) > maxUsernameBytes) return `the name has more than ${maxUsernameBytes} bytes`
  if (utf8Length(password) > maxSecretBytes) return `the password has more than ${maxSecretBytes} bytes`
  if ([username, password].some((cell) => /^\d([.,]\d+)?E\+\d+$/.test(cell)))
    return 'a spreadsheet has rounded a long number here: format the column as text'
  if (['username', 'password'].includes(headingOf(username)))
    return 'this looks like a header, which must come first'
  return undefined
}

/** Without a header, a title or an unknown header would become an account, perhaps with a password that anyone can guess. */
function whyMaybeNoUser(
  { username, password = '' }: ListedUser,
  text: string,
  isFirst: boolean,
): string | undefined {
  if (/\s/.test(username) && !text.trimStart().startsWith('"'))
    return `a name with a space may be a title, or lack a comma before its password: if it is right, ${addHeader}`
  if (password === '' && /^[^:"]+:[^:]+$/.test(text.trim()))
    return `a comma, not a colon, separates a name from its password: if the name is right, ${addHeader}`
  if (isFirst && (likelyHeading.test(headingOf(username)) || likelyPasswordHeading.test(headingOf(password))))
    return `this looks like a header, but not one that names the columns: ${addHeader}`
  return undefined
}

const headingOf = (cell: string): string => cell.toLowerCase().replace(/[\s_*:.-]/g, '')

function layoutOf(path: string, lines: readonly string[]): Layout {
  let isFirst = true
  for (const [k, line] of lines.slice(0, headerWithinLines).entries()) {
    const delimiter = /[,;\t|]/.exec(line.replace(/"[^"]*"/g, ''))?.[0] ?? ','
    const headings = line
      .replace(/"([^"]*)"/g, (_, text: string) => text.replaceAll(delimiter, ' '))
      .split(delimiter)
      .map(headingOf)
    const filled = headings.filter((heading) => heading !== '')
    const [nameAt = -1] = nameHeadings.map((name) => headings.indexOf(name)).filter((at) => at !== -1)
    const passwordAt = headings.findIndex((heading) => passwordHeadings.includes(heading))
    const header = { delimiter, headerLine: k + 1, nameAt, passwordAt, width: headings.length }
    // A later line is the header only if all lines above it can be titles, rather than users with passwords.
    if (nameAt !== -1 && passwordAt !== -1) return header
    if (isFirst && nameAt !== -1 && filled.length === 1) return header
    if (isFirst && filled.length > 1 && (nameAt !== -1 || /^passwords?$/.test(headings[passwordAt] ?? '')))
      throw badLines(path, [
        [k + 1, 'a header must name the columns "username" and "password", whose cells may be empty'],
      ])
    if (filled.length > 1) break
    isFirst &&= filled.length === 0
  }
  // The name comes first, so the first separator is the file's: a password may contain the others.
  const delimiter =
    lines.map((line) => separators.exec(line.replace(/^\s*"[^"]*"/, '').trim())).find(Boolean)?.[0] ?? ','
  return { delimiter, headerLine: 0, nameAt: 0, passwordAt: 1, width: 2 }
}

/** The rows that are not empty. Spaces around a cell count only within quotes. */
function rowsOf(path: string, lines: readonly string[], delimiter: string): Row[] {
  const rows: Row[] = []
  let line = 1
  try {
    parse(lines.join('\n'), {
      ...{ delimiter, record_delimiter: '\n', trim: true, relax_column_count: true, relax_quotes: true },
      on_record: (cells: string[], info) => {
        if (cells.some((cell) => cell !== '')) rows.push({ line, cells })
        line = info.lines + 1
        return null
      },
    })
  } catch (error) {
    // The library's message quotes the cell, which may be a password.
    if (error instanceof CsvError) throw badLines(path, [[line, 'a quote is not closed, or text follows it']])
    throw error
  }
  return rows
}
