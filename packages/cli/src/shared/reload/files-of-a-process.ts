/** The log file and TLS files, which both servers and clocks reload on SIGHUP. */
import { whyUntrusted, type TlsIdentity } from '@jwp/lines'
import { LogFile } from '@jwp/transport'
import type { FlagRecord } from '../config/merge-sources.js'
import { CliFailure } from '../failure/cli-failure.js'
import { settingsOf } from '../flags/flags-from.js'
import { tlsOptions } from '../options/tls-options.js'
import { tlsIdentityFrom } from '../secrets/tls-files.js'
import { isPipe, renewalOf, type Reloadable } from '../config/renewals.js'

/**
 * Returns undefined without a path, in which case the log goes to stderr.
 * @throws CliFailure
 */
export function openLogFile(path: string | undefined): LogFile | undefined {
  try {
    return path === undefined ? undefined : new LogFile(path)
  } catch (error) {
    throw CliFailure.usage(
      `cannot open the log file: ${(error as Error).message}`,
      'pass a writable file in an existing directory as --log-file',
    )
  }
}

/** Reopens the log file on every SIGHUP, as log rotation expects. */
export const logRenewal = (file: LogFile | undefined): Reloadable[] =>
  file === undefined
    ? []
    : [
        {
          what: 'the log file',
          renew: () => {
            file.reopen()
            return true
          },
        },
      ]

/** @param first the TLS identity loaded at start-up, or undefined without TLS */
export function tlsRenewal(
  firstFlags: FlagRecord,
  first: TlsIdentity | undefined,
  put: (tls: TlsIdentity) => void,
): Reloadable[] {
  const keys = Object.values(tlsOptions).map(({ flag }) => flag)
  const isReadable = (flags: FlagRecord): boolean => keys.every((key) => key in flags && !isPipe(flags[key]))
  if (first === undefined || !isReadable(firstFlags)) return []
  const read = (flags: FlagRecord): TlsIdentity => {
    const files = settingsOf(tlsOptions, flags)
    const tls = tlsIdentityFrom(files)!
    const problem = JSON.stringify(tls) === JSON.stringify(first) ? undefined : whyUntrusted(tls, Date.now())
    if (problem !== undefined)
      throw new Error(`servers would reject the certificate in ${files.cert}: ${problem}`)
    return tls
  }
  const follows = (next: FlagRecord): string[] => {
    if (!isReadable(next)) return []
    read(next)
    return keys
  }
  return [{ ...renewalOf('the certificate', first, read, put), follows }]
}
