/** Loads `jose`, the JWT library, on demand, so that servers that accept no tokens start without it. */
import { createRequire } from 'node:module'
import type { KeyObject } from 'node:crypto'

/** Finds the verification key for a token's header. */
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

/** The part of the `jose` API that the server uses. */
export interface Jose {
  jwtVerify(token: string, keys: KeyFinder, checks: TokenChecks): Promise<{ readonly payload: Claims }>
  decodeProtectedHeader(token: string): { readonly alg?: unknown }
  /** For keys in JSON (JWKS). */
  createLocalJWKSet(keys: { readonly keys: readonly object[] }): KeyFinder
}

/** Uses `require`, because the `jwp` bundle does not support `import()`. */
export function loadJose(): Jose {
  return createRequire(import.meta.resolve('@jwp/server'))('jose') as Jose
}
