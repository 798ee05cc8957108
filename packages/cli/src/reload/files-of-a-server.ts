/** What a server reads from files, and reads again at SIGHUP. */
import { readFileSync, statSync } from 'node:fs'
import type { RunningServer, ServerProcessOptions } from '@jwp/server'
import { liveOptions, ownServerOptions, type ServerOptionValues } from '@jwp/server/options'
import type { Settings } from '@jwp/protocol/options'
import type { LogFile } from '@jwp/transport'
import type { SecretOption } from '../secrets/given-secret.js'
import { readSecretFile } from '../secrets/secret-file.js'
import type { TlsFiles } from '../secrets/tls-files.js'
import { logRenewal, tlsRenewal } from './files-of-a-process.js'
import { readLimits, type Limits } from './limits-file.js'
import { isPipe, renewalOf, type FromFiles } from './renewals.js'

export interface StartedFrom {
  readonly options: ServerProcessOptions
  readonly flags: Readonly<Record<string, unknown>>
  readonly tlsFiles: TlsFiles
  readonly logFile: LogFile | undefined
  readonly limitsFile: string | undefined
  /** What `limitsFile` has said. */
  readonly limits: Limits
  /** What holds where it says nothing. */
  readonly asTyped: Partial<Settings<ServerOptionValues>>
}

export function filesOfServer(from: StartedFrom, server: RunningServer): FromFiles[] {
  const { options, flags, limitsFile, limits, asTyped } = from
  const secretFrom = (
    what: string,
    option: SecretOption,
    first: string | undefined,
    put: (secret: string) => void,
  ): FromFiles[] => {
    const file = fileNamed(option, flags)
    return file === undefined || isPipe(file) ? [] : [renewalOf(what, first, () => readSecretFile(file), put)]
  }
  const { operatorToken, httpToken, secret } = ownServerOptions
  return [
    ...logRenewal(from.logFile),
    ...tlsRenewal(from.tlsFiles, options.tls, (tls) => server.renew({ tls })),
    ...secretFrom('the operator token', operatorToken, options.operatorToken, (token) =>
      server.renew({ operatorToken: token }),
    ),
    ...secretFrom('the HTTP token', httpToken, options.httpToken, (token) =>
      server.renew({ httpToken: token }),
    ),
    ...secretFrom('the server secret', secret, options.secret, () => {
      throw new Error('other servers use it, so changing it requires a restart')
    }),
    ...fileRenewal('the JWT keys', options.authJwtKey, (keys) => server.renew({ authJwtKeys: String(keys) })),
    ...fileRenewal('the client CA', options.clientCa, (clientCa) => server.renew({ clientCa })),
    ...(limitsFile === undefined || isPipe(limitsFile)
      ? []
      : [
          renewalOf(
            'the limits',
            limits,
            () => readLimits(limitsFile),
            (read) => server.renew({ limits: { ...liveAmong(asTyped), ...read } }),
          ),
        ]),
  ]
}

function fileRenewal(what: string, file: string | undefined, put: (contents: Buffer) => void): FromFiles[] {
  // A pipe can be read only once.
  if (file === undefined || statSync(file, { throwIfNoEntry: false })?.isFile() !== true) return []
  // Not compared with a first reading: the file may have changed since the server has read it.
  return [renewalOf(what, undefined, () => readFileSync(file), put)]
}

/** What was typed counts for more than a file, and nobody can type it again. */
function fileNamed(option: SecretOption, flags: Readonly<Record<string, unknown>>): string | undefined {
  const [typed, file] = [flags[option.flag], flags[option.file]]
  return typeof file !== 'string' || (typeof typed === 'string' && typed !== '') ? undefined : file
}

function liveAmong(settings: Partial<Settings<ServerOptionValues>>): Limits {
  const names = Object.keys(liveOptions) as (keyof typeof liveOptions)[]
  return Object.fromEntries(names.map((name) => [name, settings[name]]))
}
