/**
 * Writes what V8 makes of the bundle while `jwp server` starts. Run by `make-bundle.js`, in a process of its own.
 * It ends where the port would be opened: a build talks to nobody.
 */
import { writeFileSync } from 'node:fs'
import { Server } from 'node:net'
import { loadBundle } from './bin/bundle.js'

for (const name of Object.keys(process.env)) if (name.startsWith('JWP_')) delete process.env[name]
const { script, exports } = loadBundle()
Server.prototype.listen = () => {
  writeFileSync(process.argv[2], script.createCachedData())
  process.exit()
}
await exports.start(['server', '-lp', '3781', '-ms', 'secret'])
