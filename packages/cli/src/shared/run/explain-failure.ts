/** Turns whatever was thrown into a failure that a user can read. */
import { didYouMean } from '../terminal/did-you-mean.js'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes, type ExitCode } from '../failure/exit-codes.js'

/** Returns undefined for oclif's exit signal, which needs no message. */
export function explainFailure(
  thrown: unknown,
  command: string | undefined,
  known: KnownNames = { commands: [], flags: [], singleDash: [] },
): CliFailure | undefined {
  if (thrown instanceof CliFailure) return thrown
  if (!(thrown instanceof Error)) return CliFailure.failed(String(thrown))
  const { code } = thrown as NodeJS.ErrnoException
  if (code === 'EEXIT') return undefined
  // oclif rethrows errors from a flag's parser, and marks them only by prefixing the message.
  if ('oclif' in thrown || thrown.message.startsWith('Parsing -')) return usageFailure(thrown, command, known)
  // Match client errors by name, so that commands which do not use the client library need not load it.
  if (thrown.name === 'LoginFailed') return CliFailure.refused(thrown.message)
  if (thrown.name === 'Refused' && code === 'no-room')
    return CliFailure.refused(thrown.message.replace(/^[A-Z_]+: /, ''), 'jwp usage, to see who holds it')
  return systemFailure(thrown) ?? unexpectedFailure(thrown)
}

/** This failure was not foreseen, so it is probably a defect of JWP. */
const unexpectedFailure = (thrown: Error) =>
  CliFailure.failed(thrown.message, 'rerun with JWP_DEBUG=1 for a stack trace, and please report it', thrown)

/** Condenses oclif's multi-line usage error into one line, without its headline and hint. */
function usageFailure(thrown: Error, command: string | undefined, known: KnownNames): CliFailure {
  const message = thrown.message
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '' && !/^(The following errors? occurred:|See more help with)/.test(line))
    .join('; ')
    .replace(/^Parsing (--?[\w-]+)\s*;/, '$1:')
  const [, unknownCommand] = /command (\S+) not found/i.exec(message) ?? []
  const help = unknownCommand !== undefined || command === undefined ? 'jwp --help' : `jwp ${command} --help`
  const meant =
    unknownCommand === undefined ? suggestFlag(message, known) : didYouMean(unknownCommand, known.commands)
  const advice = meant === undefined ? help : `did you mean ${meant}? See ${help}`
  return CliFailure.usage(asTyped(message, known), advice)
}

/** The valid command and flag names, for "did you mean" suggestions. */
export interface KnownNames {
  readonly commands: readonly string[]
  readonly flags: readonly string[]
  /** The flags that are documented with a single dash. */
  readonly singleDash: readonly string[]
}

function suggestFlag(message: string, known: KnownNames): string | undefined {
  const [, unknown] = /Nonexistent flags?: --?([\w-]+)/.exec(message) ?? []
  if (unknown === undefined) return undefined
  const meant = didYouMean(unknown, known.flags)
  return meant && asTyped(`--${meant}`, known)
}

/** Restores the spelling of single-dash flags, which oclif's messages show with two dashes or none. */
function asTyped(message: string, { singleDash }: KnownNames): string {
  if (singleDash.length === 0) return message
  const names = `(${singleDash.join('|')})(?![\\w-])`
  return message
    .replace(new RegExp(`(^|\\s)--${names}`, 'g'), '$1-$2')
    .replace(new RegExp(`(Missing required flag) ${names}`, 'g'), '$1 -$2')
}

const byCode: Record<string, { exitCode: ExitCode; advice: string }> = {
  EADDRINUSE: {
    exitCode: exitCodes.cannotListen,
    advice: 'use another port (-lp), or stop the process that holds this one',
  },
  EACCES: { exitCode: exitCodes.cannotListen, advice: 'use a port above 1023 (-lp)' },
  EADDRNOTAVAIL: { exitCode: exitCodes.cannotListen, advice: 'use an address of this host (-lh)' },
  ENOTFOUND: { exitCode: exitCodes.unreachable, advice: 'check the host name (-rh)' },
  EAI_AGAIN: {
    exitCode: exitCodes.unreachable,
    advice: 'check the host name (-rh) and DNS',
  },
  ECONNREFUSED: {
    exitCode: exitCodes.unreachable,
    advice: 'start the server first, or check host and port (-rh, -rp)',
  },
  ETIMEDOUT: {
    exitCode: exitCodes.unreachable,
    advice: 'check the host, port (-rh, -rp) and firewalls',
  },
}

function systemFailure(thrown: NodeJS.ErrnoException): CliFailure | undefined {
  const known = thrown.code === undefined ? undefined : byCode[thrown.code]
  return known && new CliFailure(thrown.message, known)
}
