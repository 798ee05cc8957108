/** `openBrowser` with stand-ins for the system's opener, such as xdg-open. */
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
    const path = process.env['PATH']
    const opener = join(folder, process.platform === 'darwin' ? 'open' : 'xdg-open')
    const pid = join(folder, 'pid')
    t.teardown(() => {
      process.env['PATH'] = path
      rmSync(folder, { recursive: true, force: true })
    })
    process.env['PATH'] = folder
    t.false(await openBrowser('http://localhost:1/'))

    const becomes = (script: string): void => {
      writeFileSync(opener, `#!/bin/sh\n${script}\n`)
      chmodSync(opener, 0o755)
    }
    becomes('exit 3')
    t.false(await openBrowser('http://localhost:1/'))

    process.env['PATH'] = [folder, path].join(delimiter)
    becomes(`echo $$ >${pid}; exec sleep 600`)
    t.true(await openBrowser('http://localhost:1/'))
    const browser = await eventually('it runs', () =>
      Promise.resolve(Number(readFileSync(pid, 'utf8')) || undefined),
    )
    t.true(process.kill(browser, 'SIGKILL'), 'it had not ended')
  },
)
