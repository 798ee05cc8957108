/** The settings that a server reloads from files on SIGHUP. */
import { X509Certificate } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'
import type { Renewal, RunningServer, ServerProcessOptions } from '@jwp/server'
import { liveOptions, ownServerOptions } from '@jwp/server/options'
import type { Configuration } from '../config/configuration.js'
import type { FlagRecord } from '../config/merge-sources.js'
import { settingsOf } from '../flags/flags-from.js'
import { limitsFileOption } from '../options/server-command-options.js'
import { publicTlsOptions } from '../options/tls-options.js'
import { givenSecret, type SecretOption } from '../secrets/given-secret.js'
import { readSecretFile } from '../secrets/secret-file.js'
import { publicIdentityFrom } from '../secrets/tls-files.js'
import { tlsRenewal } from './files-of-a-process.js'
import { readLimits, type Limits } from './limits-file.js'
import { isPipe, renewalOf, type Reloadable } from '../config/renewals.js'

export function filesOfServer(
  { flags, reread }: Configuration,
  options: ServerProcessOptions,
  server: RunningServer,
): Reloadable[] {
  /**
   * Whether SIGHUP can reload a setting: from its own file if `fileFlag` is set and is not a pipe, or from the
   * configuration file if the flag is unset.
   */
  const mayChange = (fileFlag: string): boolean =>
    fileFlag in flags ? !isPipe(flags[fileFlag]) : reread !== undefined
  const token = (what: string, name: 'operatorToken' | 'httpToken'): Reloadable[] => {
    const option = ownServerOptions[name]
    return mayChange(option.file)
      ? [tokenRenewal(what, option, options[name], (value) => server.renew({ [name]: value }))]
      : []
  }
  return [
    ...tlsRenewal(flags, options.tls, (tls) => server.renew({ tls })),
    ...publicRenewal(flags, options, (publicTls) => server.renew({ publicTls })),
    ...token('the operator token', 'operatorToken'),
    ...token('the HTTP token', 'httpToken'),
    ...secretRenewal(flags[ownServerOptions.secret.file], options.secret),
    ...fileRenewal('the JWT keys', options.authJwtKey, (keys) => server.renew({ authJwtKeys: String(keys) })),
    ...fileRenewal('the client CA', options.clientCa, (clientCa) => server.renew({ clientCa })),
    ...(mayChange(limitsFileOption.limitsFile.flag)
      ? [limitsRenewal(options, (limits) => server.renew({ limits }))]
      : []),
  ]
}

/** The configuration file can also add or remove the public certificate, provided that the server uses TLS. */
function publicRenewal(
  firstFlags: FlagRecord,
  { tls, publicTls: first }: ServerProcessOptions,
  put: (identity: Renewal['publicTls']) => void,
): Reloadable[] {
  const keys = Object.values(publicTlsOptions).map(({ flag }) => flag)
  const isReadable = (flags: FlagRecord): boolean => !keys.some((key) => isPipe(flags[key]))
  if (tls === undefined || !isReadable(firstFlags)) return []
  let inUse = first?.cert
  const read = (flags: FlagRecord): Renewal['publicTls'] => {
    const files = settingsOf(publicTlsOptions, flags)
    const identity = publicIdentityFrom(files)
    if (identity === undefined || String(identity.cert) === String(inUse)) return identity ?? null
    const { validFrom, validTo } = new X509Certificate(identity.cert)
    if (Date.parse(validFrom) <= Date.now() && Date.now() < Date.parse(validTo)) return identity
    throw new Error(`clients would reject ${files.cert}: it is valid from ${validFrom} to ${validTo}`)
  }
  const follows = (next: FlagRecord): string[] => {
    if (!isReadable(next)) return []
    read(next)
    return keys
  }
  const renewal = renewalOf('the public certificate', first ?? null, read, (identity) => {
    put(identity)
    inUse = identity?.cert
  })
  return [{ ...renewal, follows }]
}

/** A token can be replaced while the server runs, but not removed. */
function tokenRenewal(
  what: string,
  option: SecretOption,
  first: string | undefined,
  put: (token: string | undefined) => void,
): Reloadable {
  const keys = [option.flag, option.file]
  return {
    ...renewalOf(what, first, (flags) => givenSecret(option, flags), put),
    follows: (next) => (keys.some((key) => key in next) && !isPipe(next[option.file]) ? keys : []),
  }
}

function secretRenewal(file: unknown, first: string | undefined): Reloadable[] {
  if (typeof file !== 'string' || isPipe(file)) return []
  const refuse = (): never => {
    throw new Error('other servers use it, so changing it requires a restart')
  }
  return [renewalOf('the server secret', first, () => readSecretFile(file), refuse)]
}

function fileRenewal(what: string, file: string | undefined, put: (contents: Buffer) => void): Reloadable[] {
  // Reload only regular files, because a pipe can be read only once.
  if (file === undefined || statSync(file, { throwIfNoEntry: false })?.isFile() !== true) return []
  // Pass no initial value to compare with, because the file may have changed since the server read it.
  return [renewalOf(what, undefined, () => readFileSync(file), put)]
}

function limitsRenewal(options: ServerProcessOptions, put: (limits: Limits) => void): Reloadable {
  const fileFlag = limitsFileOption.limitsFile.flag
  const keys = [...Object.values(liveOptions).map(({ flag }) => flag), fileFlag]
  const read = (flags: FlagRecord): Limits => {
    const { limitsFile } = settingsOf(limitsFileOption, flags)
    return { ...settingsOf(liveOptions, flags), ...(limitsFile !== undefined && readLimits(limitsFile)) }
  }
  const names = Object.keys(liveOptions) as (keyof Limits)[]
  const first = Object.fromEntries(names.map((name) => [name, options[name]]))
  return {
    ...renewalOf('the limits', first, read, put),
    follows: (next) => (isPipe(next[fileFlag]) ? [] : keys),
  }
}
