/**
 * `npm run playground [-- FOLDER]`: copies the playground into a folder for any static web server. It needs no external
 * resources and no JWP server.
 */
import { cpSync, existsSync, mkdirSync, readdirSync } from 'node:fs'
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'

const site = fileURLToPath(new URL('dist/site/', import.meta.url))
const folder = resolve(process.env.INIT_CWD ?? '.', process.argv[2] ?? 'playground')

if (existsSync(folder) && readdirSync(folder).some((name) => !['index.html', 'play'].includes(name))) {
  process.stderr.write(`${folder} has other files in it: name an empty folder\n`)
  process.exit(2)
}
mkdirSync(folder, { recursive: true })
for (const part of ['index.html', 'play']) cpSync(site + part, resolve(folder, part), { recursive: true })
process.stdout.write(`The playground is in ${folder}. To look at it there, for example:
  python3 -m http.server --bind 127.0.0.1 --directory ${JSON.stringify(folder)}\n`)
