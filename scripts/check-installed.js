/** Asks for `npm install` if packages in the lock file are missing, which is clearer than the compiler's errors. */
import { existsSync, readFileSync } from 'node:fs'

const root = new URL('../', import.meta.url)
const { packages } = JSON.parse(readFileSync(new URL('package-lock.json', root), 'utf8'))
const missing = Object.keys(packages)
  .filter((path) => path.startsWith('node_modules/') && !packages[path].optional)
  .filter((path) => !existsSync(new URL(path, root)))
  .map((path) => path.replace('node_modules/', ''))
if (missing.length > 0) {
  process.stderr.write(`error: run "npm install" first, these packages are new: ${missing.join(', ')}\n`)
  process.exitCode = 1
}
