/** Reads a text file as editors and shells save it, and reports mistakes in it by line. */
import { closeSync, openSync, readSync } from 'node:fs'
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js'
import { oddSpaceIn } from '@jwp/protocol/internal'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'

/** A running server rereads its files at SIGHUP, so they must be small enough not to hold it up. */
export interface FileLimits {
  readonly mebibytes: number
  readonly lines: number
}

class LineFailure extends CliFailure {
  constructor(
    readonly line: number,
    message: string,
    advice: string | undefined,
  ) {
    super(message, { advice, exitCode: exitCodes.usage })
  }
}

export const failureAt = (path: string, line: number, message: string, advice?: string): CliFailure =>
  new LineFailure(line, `${path === '-' ? 'standard input' : path}, line ${line}: ${cut(message)}`, advice)

/** A message may quote a value, which may be as long as the file. */
const cut = (message: string): string => (message.length > 500 ? `${message.slice(0, 500)}…` : message)

/**
 * @param path `-` is standard input
 * @throws Error if the file cannot be read, or is too large
 */
export function readBounded(path: string, { mebibytes }: FileLimits): Buffer {
  const file = path === '-' ? 0 : openSync(path, 'r')
  try {
    const chunks: Buffer[] = []
    for (let total = 0; total <= mebibytes * 1_048_576;) {
      const chunk = Buffer.allocUnsafe(65_536)
      const count = readSync(file, chunk)
      if (count === 0) return Buffer.concat(chunks)
      chunks.push(Buffer.from(chunk.subarray(0, count)))
      total += count
    }
    throw new Error(`it is larger than ${mebibytes} MiB`)
  } finally {
    if (file !== 0) closeSync(file)
  }
}

/**
 * Decodes a file and interprets it. An error about a line also names any invisible character that may have caused it.
 * @param interpret gets the text with `\n` line endings
 * @throws CliFailure
 */
export function interpretText<Result>(
  bytes: Uint8Array,
  path: string,
  limits: FileLimits,
  interpret: (text: string) => Result,
): Result {
  const text = decode(bytes)
  const lines = text.split('\n', limits.lines + 2)
  if (lines.length - (lines.at(-1) === '' ? 1 : 0) > limits.lines)
    throw failureAt(path, limits.lines + 1, `the file has more than ${limits.lines} lines`)
  const binaryAt = lines.findIndex((line) => line.includes('\0'))
  if (binaryAt !== -1)
    throw failureAt(
      path,
      binaryAt + 1,
      'the file is binary, or UTF-16 without a byte order mark',
      'save it as UTF-8',
    )
  try {
    return interpret(text)
  } catch (error) {
    throw error instanceof LineFailure ? withOddSpaces(error, lines) : error
  }
}

/** UTF-8, or the UTF-16 that a byte order mark names. */
function decode(bytes: Uint8Array): string {
  const text = legacyHookDecode(bytes)
  // DOS tools end a file with Ctrl-Z.
  return (text.endsWith('\x1a') ? text.slice(0, -1) : text).replace(/^\ufeff+/, '').replace(/\r\n?/g, '\n')
}

/** Such a character in the indentation or after a colon changes the structure, so the error may be in another line. */
function withOddSpaces(failure: LineFailure, lines: readonly string[]): CliFailure {
  const beforeComment = (line: string): string => line.split(/(?:^|[ \t])#/, 1)[0]!
  const inStructure = (line: string): string => /^[\s-]*(?:[^\s:]+\s*:\s*)?/.exec(beforeComment(line))![0]
  const isInOwnLine = oddSpaceIn(beforeComment(lines[failure.line - 1] ?? '')) !== undefined
  const at = isInOwnLine
    ? failure.line - 1
    : lines.findIndex((line) => oddSpaceIn(line) !== undefined && oddSpaceIn(inStructure(line)) !== undefined)
  if (at === -1) return failure
  const { name, column } = oddSpaceIn(lines[at]!)!
  const where = isInOwnLine ? 'this line' : `line ${at + 1}`
  return CliFailure.usage(
    `${failure.message.replace(`; it contains ${name}`, '')}; ${where} has ${name} in column ${column}`,
    isInOwnLine ? 'retype the line with ordinary spaces' : failure.advice,
  )
}
