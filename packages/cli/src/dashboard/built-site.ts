/** The folder of our pages. @throws CliFailure when there is none */
import { CliFailure } from '../failure/cli-failure.js'
import { site } from '../server/built-files.js'

export function builtSite(): string {
  const folder = site()
  if (folder !== undefined) return folder
  throw CliFailure.failed('the pages were not built', 'npm run build')
}
