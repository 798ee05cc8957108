/** The manual page, as `npm run build` makes it. */
import { execFileSync, spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import test from 'ava'
import { COMMANDS } from '#dist/command-table.js'

const page = fileURLToPath(import.meta.resolve('#dist/man/jwp.1'))

test("the manual page lists every command, and passes mandoc's lint", (t) => {
  const text = execFileSync('mandoc', ['-T', 'ascii', page], { encoding: 'utf8' }).replaceAll(/.\x08/g, '')
  for (const command of Object.keys(COMMANDS)) t.true(text.includes(`   jwp ${command}\n`), command)
  t.regex(text, /--retention-age=<time>/)
  const { stdout } = spawnSync('mandoc', ['-T', 'lint', '-W', 'warning', page], { encoding: 'utf8' })
  // The page has no date on purpose, so that builds are reproducible.
  t.deepEqual(
    stdout.split('\n').filter((line) => line !== '' && !line.includes('missing date')),
    [],
  )
})
