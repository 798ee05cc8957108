/** What servers and clocks read from files, and read again at SIGHUP. */
import { whyUntrusted, type TlsIdentity } from '@jwp/lines'
import { LogFile } from '@jwp/transport'
import { CliFailure } from '../failure/cli-failure.js'
import { tlsIdentityFrom, type TlsFiles } from '../secrets/tls-files.js'
import { isPipe, renewalOf, type FromFiles } from './renewals.js'

/** Undefined: the log goes to standard error. @throws CliFailure */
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

/** It is there anew each time: whoever has moved the old one away waits for that. */
export const logRenewal = (file: LogFile | undefined): FromFiles[] =>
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

/** @param first undefined: plain connections */
export function tlsRenewal(
  files: TlsFiles,
  first: TlsIdentity | undefined,
  put: (tls: TlsIdentity) => void,
): FromFiles[] {
  if (first === undefined || [files.cert!, files.key!, files.ca!].some(isPipe)) return []
  const check = (tls: TlsIdentity): void => {
    const flaw = whyUntrusted(tls, Date.now())
    if (flaw !== undefined) throw new Error(`servers would reject the certificate in ${files.cert}: ${flaw}`)
    put(tls)
  }
  return [renewalOf('the certificate', first, () => tlsIdentityFrom(files)!, check)]
}
