/**
 * Writes what V8 makes of the bundle while it runs this command line. Run by `make-bundle.js`, in a process of its own.
 * A server ends where it would open its port: a build talks to nobody.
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
