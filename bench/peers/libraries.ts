/** Loads the compared systems' libraries, which are installed separately from the project's. */
import { createRequire } from 'node:module'
import { pathToFileURL } from 'node:url'
import { harnessFolder } from './harness-folder.js'

const libraries = createRequire(new URL('package.json', harnessFolder))

export function whyNoLibrary(name: string): string | undefined {
  try {
    libraries.resolve(name)
    return undefined
  } catch {
    return `${name} is missing: npm install --no-package-lock --prefix bench/peers`
  }
}

export function loadLibrary<Library>(name: string): Promise<Library> {
  return import(pathToFileURL(libraries.resolve(name)).href) as Promise<Library>
}
