/**
 * The names that users rely on, by category: what the user pages and the packages' READMEs show, with the types in
 * their signatures.
 */
import { readFileSync } from 'node:fs'

export const surface = JSON.parse(
  readFileSync(new URL('../../released/surface.json', import.meta.url), 'utf8'),
) as Readonly<Record<string, readonly string[]>>
