/** Persists a local cluster's server secrets, because restarted servers contact each other with the previous ones. */
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { describeFault, readPrivateJson, writePrivateJson } from '@jwp/server/internal'
import { makeFolder } from '@jwp/transport'
import { CliFailure } from '../failure/cli-failure.js'

/**
 * Returns a secret per port, stored in `folder` or newly generated. Without a folder, nothing is persisted.
 * @throws CliFailure if the folder cannot be used
 */
export function keptSecrets(folder: string | undefined, ports: readonly number[]): Map<number, string> {
  const path = folder === undefined ? undefined : join(folder, 'secrets.json')
  const known = (path === undefined ? undefined : readPrivateJson(path)) ?? {}
  const secrets = new Map<number, string>()
  for (const port of ports) {
    const secret = (known as Record<string, unknown>)[port]
    secrets.set(port, typeof secret === 'string' ? secret : randomBytes(16).toString('hex'))
  }
  if (folder !== undefined && path !== undefined) {
    try {
      makeFolder(folder, 0o700)
      writePrivateJson(path, { ...known, ...Object.fromEntries(secrets) })
    } catch (error) {
      throw CliFailure.failed(`cannot use ${folder}: ${describeFault(error)}`)
    }
  }
  return secrets
}
