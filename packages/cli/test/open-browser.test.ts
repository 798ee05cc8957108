/** `openBrowser` with stand-ins for the browser, or on macOS for the system's opener. */
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import test from 'ava'
import { eventually } from '@jwp/transport'
import { openBrowser } from '#dist/actions/dashboard/open-browser.js'

test.serial(
  'openBrowser does not wait for an opener that keeps running, and detects a failing or missing one',
  async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'jwp-opener-'))
    const environment = process.env
    const opener = join(folder, 'open')
    const pid = join(folder, 'pid')
    t.teardown(() => {
      process.env = environment
      rmSync(folder, { recursive: true, force: true })
    })
    // Without a desktop's variables, xdg-open starts only the program that BROWSER names.
    process.env = { PATH: folder, BROWSER: opener }
    t.false(await openBrowser('http://localhost:1/'))

    const becomes = (script: string): void => {
      writeFileSync(opener, `#!/bin/sh\n${script}\n`)
      chmodSync(opener, 0o755)
    }
    process.env['PATH'] = [folder, environment['PATH']].join(delimiter)
    becomes('exit 3')
    t.false(await openBrowser('http://localhost:1/'))

    becomes(`echo $$ >${pid}; exec sleep 600`)
    t.true(await openBrowser('http://localhost:1/'))
    const browser = await eventually('it runs', () =>
      Promise.resolve(Number(readFileSync(pid, 'utf8')) || undefined),
    )
    t.true(process.kill(browser, 'SIGKILL'), 'it had not ended')
  },
)
