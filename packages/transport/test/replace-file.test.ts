/** A file is replaced whole or not at all. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { replaceFile, replaceFileSync } from '@jwp/transport/internal'

function newFolder(t: ExecutionContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'jwp-replace-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  return folder
}

test('a replaced file is private, even if a readable draft was left over', async (t) => {
  const folder = newFolder(t)
  const path = join(folder, 'file')
  writeFileSync(`${path}.new`, 'a longer leftover', { mode: 0o644 })
  replaceFileSync(path, 'first')
  t.is(readFileSync(path, 'utf8'), 'first')
  t.is(statSync(path).mode & 0o777, 0o600)
  await replaceFile(path, 'second')
  t.is(readFileSync(path, 'utf8'), 'second')
  t.is(statSync(path).mode & 0o777, 0o600)
  t.deepEqual(readdirSync(folder), ['file'])
})

test('a replacement that fails leaves no draft', (t) => {
  const folder = newFolder(t)
  mkdirSync(join(folder, 'taken'))
  t.throws(() => replaceFileSync(join(folder, 'taken'), 'secret'), { code: 'EISDIR' })
  t.deepEqual(readdirSync(folder), ['taken'])
})
