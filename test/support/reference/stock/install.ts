/** The applications in this folder's package.json, which are installed on first use. */
import { execFile } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { promisify } from 'node:util'
import { registryEnvironment } from '../../registry.js'
import { waitForLock } from '../../wait-for-lock.js'
import { besideSource, inCheckout } from '../paths.js'

export const requireStock = createRequire(besideSource('stock/package.json'))

/** Several processes may ask at once: one installs, the others wait. */
export async function installStockPrograms(): Promise<void> {
  const lockFile = readFileSync(besideSource('stock/package-lock.json'), 'utf8')
  const installed = besideSource('stock/node_modules/.installed-lock-file')
  const unlock = await waitForLock(inCheckout('node_modules/.jwp-stock-programs'))
  try {
    if (existsSync(installed) && readFileSync(installed, 'utf8') === lockFile) return
    // Without peer dependencies, the admin UI finds the checkout's Socket.IO, which JWP's adapter uses too.
    const argv = ['ci', '--legacy-peer-deps', '--ignore-scripts', '--no-audit', '--no-fund']
    await promisify(execFile)('npm', argv, { cwd: besideSource('stock'), env: registryEnvironment })
    writeFileSync(installed, lockFile)
  } finally {
    unlock()
  }
}
