/** Loads the library behind /metrics on first use, to keep start-up fast. */
import { createRequire } from 'node:module'
import type * as PromClient from 'prom-client'

export type { PromClient }

/**
 * Uses `require`, because `import()` would cache a transient failure, such as a lack of descriptors, for the life of
 * the process.
 *
 * @throws Error if the library cannot be read
 */
export function loadPromClient(): typeof PromClient {
  return createRequire(import.meta.resolve('@jwp/transport'))('prom-client') as typeof PromClient
}
