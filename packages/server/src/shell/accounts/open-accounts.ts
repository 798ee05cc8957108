/** Accounts that are kept outside the cluster, as configured. */
import { settingsFrom } from '@jwp/protocol/options'
import type { ServerInput } from '@jwp/server/core'
import { serverOptions } from '@jwp/server/options'
import { CannotStart, type ServerProcessOptions } from '../options/server-process-options.js'
import { AccountProgram } from './account-program.js'
import { AccountService } from './account-service.js'
import { ExternalAccounts } from './external-accounts.js'
import { SigningKeys } from './signing-keys.js'
import { TokenReader } from './token-reader.js'

/** @throws CannotStart when the key cannot be used */
export function openAccounts(
  options: ServerProcessOptions,
  handle: (input: ServerInput) => void,
  warn: (info: string) => void,
): ExternalAccounts {
  const settings = settingsFrom(serverOptions, options)
  const { authCommand, authUrl, authTimeoutMs: withinMs, authCacheMs: cacheMs } = settings
  const source =
    authCommand !== undefined
      ? new AccountProgram(authCommand)
      : authUrl !== undefined
        ? new AccountService(authUrl)
        : undefined
  return new ExternalAccounts({ source, tokens: tokensFrom(settings, warn), withinMs, cacheMs, handle, warn })
}

/** @throws CannotStart when the key cannot be used */
export function checkAccounts(options: ServerProcessOptions): void {
  tokensFrom(settingsFrom(serverOptions, options), () => undefined)
}

function tokensFrom(
  settings: ReturnType<typeof settingsFrom<typeof serverOptions>>,
  warn: (info: string) => void,
): TokenReader | undefined {
  const { authJwtKey: location, authTimeoutMs: timeoutMs } = settings
  if (location === undefined) return undefined
  try {
    return new TokenReader({
      keys: new SigningKeys({ location, timeoutMs, warn }),
      issuer: settings.authJwtIssuer,
      audience: settings.authJwtAudience,
      nameClaim: settings.authJwtName,
    })
  } catch (error) {
    // Keep a URL out of the error message, since it may contain a password.
    const shown = location.includes('://') ? 'URL' : location
    throw new CannotStart('bad-option', `invalid --auth-jwt-key ${shown}: ${(error as Error).message}`)
  }
}
