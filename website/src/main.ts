/**
 * `npm run site [-- FOLDER]`: the documentation as a folder that any web server can serve, at any path. It loads nothing
 * from elsewhere.
 */
import { cpSync, existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'
import { buildSite } from './build-site.js'

const root = fileURLToPath(new URL('../../', import.meta.url))
const folder = resolve(process.env['INIT_CWD'] ?? '.', process.argv[2] ?? 'site')

/** This file identifies an earlier build of the site, whose folder is safe to replace. */
const mark = 'search-index.js'
if (existsSync(folder) && readdirSync(folder).length > 0 && !existsSync(join(folder, mark))) {
  process.stderr.write(`${folder} has other files in it: name an empty folder\n`)
  process.exit(2)
}

const files = await buildSite(root)
rmSync(folder, { recursive: true, force: true })
for (const [address, content] of files) {
  mkdirSync(dirname(join(folder, address)), { recursive: true })
  writeFileSync(join(folder, address), content)
}
await build({
  entryPoints: [
    { in: join(root, 'website/browser/site.ts'), out: 'site' },
    { in: join(root, 'website/look/site.css'), out: 'site' },
  ],
  outdir: folder,
  bundle: true,
  minify: true,
  target: 'es2023',
  legalComments: 'none',
  logLevel: 'warning',
})
const playground = join(root, 'packages/pages/dist/site')
for (const part of ['index.html', 'play'])
  cpSync(join(playground, part), join(folder, 'playground', part), { recursive: true })
process.stdout.write(`${files.size} files are in ${folder}. To look at them there, for example:
  python3 -m http.server --bind 127.0.0.1 --directory ${JSON.stringify(folder)}\n`)
