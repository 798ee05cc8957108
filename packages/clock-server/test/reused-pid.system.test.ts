/**
 * Lock files written by JWP's first release hold a process id and its start time. Detecting a reused id needs /proc.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { startClock } from '@jwp/clock-server'
import test from 'ava'

test('a lock file whose process id has been reused does not block a clock', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'jwp-clock-test-'))
  t.teardown(() => rmSync(folder, { recursive: true, force: true }))
  const file = join(folder, 'clock.json')
  writeFileSync(`${file}.lock`, `${process.ppid} 1`)
  await t.notThrowsAsync(
    startClock({ listenPort: 0, file, log: { silent: true } }).then((clock) => clock.stop()),
  )
})
