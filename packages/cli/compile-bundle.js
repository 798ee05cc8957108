/**
 * Runs the bundle with the given command line and saves V8's code cache. `make-bundle.js` starts this in a separate
 * process. A server exits just before listening, so that the build opens no ports.
 */
import { renameSync, writeFileSync } from 'node:fs'
import { Server } from 'node:net'
import { compiledFor, loadBundle } from './bin/bundle.js'

const argv = process.argv.slice(2)
for (const name of Object.keys(process.env)) if (name.startsWith('JWP_')) delete process.env[name]
const { script, exports } = loadBundle(argv[0])
process.stdout.write = () => true
Server.prototype.listen = () => process.exit()
process.once('exit', () => {
  const file = compiledFor(argv[0])
  writeFileSync(`${file}-new`, script.createCachedData())
  renameSync(`${file}-new`, file)
})
void exports.start(argv)
