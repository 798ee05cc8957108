/** The files of the repository's `deploy` folder, which the build copies into this package. */
import { readFileSync } from 'node:fs'

/** A checkout on Windows may have changed the line endings. */
export const shipped = (file: string): string =>
  readFileSync(new URL(import.meta.resolve(`#dist/deploy/${file}`)), 'utf8').replaceAll('\r\n', '\n')
