/** Packs the `jwp` of this checkout, for tests of later versions: `level-N.tgz`, N being the newest level that it speaks. */
import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { newestLevel } from '@jwp/protocol'

const here = fileURLToPath(new URL('.', import.meta.url))
const cli = join(here, '../../packages/cli')
const folder = mkdtempSync(join(tmpdir(), 'jwp-pack-'))
const target = join(folder, 'package')
mkdirSync(join(target, 'bundle'), { recursive: true })
for (const name of ['package.json', 'bin']) cpSync(join(cli, name), join(target, name), { recursive: true })
for (const name of ['jwp.cjs', 'early-signals.cjs', 'command-table.cjs', 'service-table.cjs', 'help'])
  cpSync(join(cli, 'bundle', name), join(target, 'bundle', name), { recursive: true })
// It is new whatever is around it.
writeFileSync(join(target, 'bundle/made-from.json'), '{}')
const tarball = join(here, `level-${newestLevel}.tgz`)
execFileSync('tar', ['-c', '-I', 'gzip -9', '-f', tarball, '-C', folder, 'package'])
rmSync(folder, { recursive: true })
process.stdout.write(`${tarball}\n`)
