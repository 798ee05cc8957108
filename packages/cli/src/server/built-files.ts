/** What `npm run build` makes for browsers. A server does without what is not there. */
import { existsSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { CliFailure } from '../failure/cli-failure.js'

export const clientLibrary = (): string | undefined =>
  fileOf(() => import.meta.resolve('@jwp/client/client.js'))

/** A folder. */
export function site(): string | undefined {
  const page = fileOf(() => import.meta.resolve('@jwp/pages/site/index.html'))
  return page === undefined ? undefined : dirname(page)
}

/** For commands that cannot do without the pages. @throws CliFailure */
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
