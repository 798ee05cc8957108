/** The library for signed tokens. It is loaded by servers that take some: the others start without. */
import { createRequire } from 'node:module'
import type { KeyObject } from 'node:crypto'

/** Finds the key for a token by what its head says. */
export type KeyFinder = (header: object) => Promise<KeyObject | object>

export type Claims = Readonly<Record<string, unknown>>

export interface TokenChecks {
  readonly algorithms: readonly string[]
  readonly requiredClaims: readonly string[]
  readonly clockTolerance: number
  readonly currentDate: Date
  readonly issuer?: string
  readonly audience?: string
}

/** What we need of it. */
export interface Jose {
  jwtVerify(token: string, keys: KeyFinder, checks: TokenChecks): Promise<{ readonly payload: Claims }>
  decodeProtectedHeader(token: string): { readonly alg?: unknown }
  createRemoteJWKSet(
    url: URL,
    options: { readonly timeoutDuration: number },
  ): { reload(): Promise<void>; jwks(): object | undefined }
  /** For keys in JSON (JWKS). */
  createLocalJWKSet(keys: { readonly keys: readonly object[] }): KeyFinder
}

/** Not by `import()`, which the bundle of `jwp` cannot say. */
export function loadJose(): Jose {
  return createRequire(import.meta.resolve('@jwp/server'))('jose') as Jose
}
