/** Locates the browser assets from `npm run build`. A server runs without any that are missing. */
import { existsSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { CliFailure } from '../../shared/failure/cli-failure.js'

export const clientLibrary = (): string | undefined =>
  fileOf(() => import.meta.resolve('@jwp/client/client.js'))

/** The folder of the built pages, or undefined if they were not built. */
export function site(): string | undefined {
  const page = fileOf(() => import.meta.resolve('@jwp/pages/site/index.html'))
  return page === undefined ? undefined : dirname(page)
}

/**
 * Like `site`, for commands that require the pages.
 * @throws CliFailure if they were not built
 */
export function builtSite(): string {
  const folder = site()
  if (folder !== undefined) return folder
  throw CliFailure.failed('the pages were not built', 'npm run build')
}

function fileOf(resolve: () => string): string | undefined {
  try {
    const file = fileURLToPath(resolve())
    return existsSync(file) ? file : undefined
  } catch {
    return undefined
  }
}
